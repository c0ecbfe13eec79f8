package provider

const ClaimLifetime = claimLifetime
