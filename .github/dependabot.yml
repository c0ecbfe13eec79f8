version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /client, /tests/conformance, /deploy/helm, /scripts/bench, /scripts/release]
    schedule: {interval: weekly}
    cooldown: {default-days: 7}
    groups:
      # Review these on their own: they decide what is stored and replicated.
      storage: {patterns: ["github.com/hashicorp/*", "go.etcd.io/bbolt"]}
      go: {patterns: ["*"]}

  # After an update in /api/console/web, run `make console` and commit the result.
  - package-ecosystem: npm
    directories: [/api/console/web, /client/js, /client/js/next/routers/16, /tests/conformance/frameworks, /tests/conformance/redis/express, /examples/next-django, /examples/next-shop, /scripts/lint, /scripts/site]
    schedule: {interval: weekly}
    cooldown: {default-days: 7}
    versioning-strategy: increase-if-necessary
    groups:
      npm: {patterns: ["*"], update-types: [minor, patch]}

  - package-ecosystem: pip
    directory: /examples/next-django/backend
    schedule: {interval: weekly}
    cooldown: {default-days: 7}

  - package-ecosystem: docker
    directories: [/deploy/docker, /deploy/render]
    schedule: {interval: weekly}
    ignore: [{dependency-name: golang}] # raise it together with go.mod

  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: weekly}
    groups:
      actions: {patterns: ["*"]}
