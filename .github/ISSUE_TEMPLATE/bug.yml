name: Bug report
description: Something doesn't work as the manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        Issues are public. Remove session tokens, cookies, API keys, and the cluster key from everything you paste, and
        [report vulnerabilities privately](https://github.com/holdfastdb/holdfast/security/advisories/new).
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: If you can, start from `holdfast dev`.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `holdfast version`. If a client is involved, add its version and your framework's.
    validations:
      required: true
  - type: textarea
    id: diagnostics
    attributes:
      label: Diagnostics
      description: The output of `holdfast doctor` and `holdfast cluster status`, and the nodes' logs from that time.
      render: text
