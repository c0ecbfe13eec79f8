# The values of deploy/kubernetes.
image: {repository: registry.example.com/holdfast}
trustedProxies: [192.0.2.0/24]
bootstrapExpect: 3
