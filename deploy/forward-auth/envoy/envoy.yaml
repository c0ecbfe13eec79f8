# An application on port 3000, protected by three Holdfast nodes. Written for Envoy 1.36. See docs/ingress.md.
#
# NOT RUN: this file follows Envoy's sources, but no Envoy has loaded it yet.
#
#   envoy --config-path envoy.yaml
static_resources:
  listeners:
    - address: {socket_address: {address: 0.0.0.0, port_value: 8000}}
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: wiki
                use_remote_address: true
                normalize_path: true # otherwise, /%61dmin would miss the route for /admin
                upgrade_configs: [{upgrade_type: websocket}]
                route_config:
                  virtual_hosts:
                    - name: wiki
                      domains: ["*"]
                      # Every check applies to every route, so each route turns off those that it doesn't need.
                      routes:
                        # Reject paths that the application may read differently: with a dot segment, a letter or digit encoded twice, or an
                        # empty first segment.
                        - match:
                            safe_regex: {regex: '(?i).*(/|\x5c|%(25)*(2f|5c))(\.|%(25)*2e|%c0%ae){1,2}(([/\x5c;#]|%(25)*(2f|5c|3b|23|00)).*)?'}
                          direct_response: {status: 400}
                          typed_per_filter_config: &no-check
                            wiki: &skip {"@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthzPerRoute, disabled: true}
                            wiki-admin: *skip
                        - match:
                            safe_regex: {regex: '(?i).*%(25)+([235]?%)?(3\d|[46][1-9a-f]|[57][\da]).*'}
                          direct_response: {status: 400}
                          typed_per_filter_config: *no-check
                        - match:
                            safe_regex: {regex: '(?i)/(;[^/]*)?(/|\x5c|%(25)*(2f|5c)).*'}
                          direct_response: {status: 400}
                          typed_per_filter_config: *no-check

                        - match:
                            safe_regex: {regex: '/auth/(login|callback|logout)'}
                          route: {cluster: holdfast, timeout: 20s, retry_policy: {retry_on: connect-failure, num_retries: 2}}
                          request_headers_to_remove: [x-forwarded-host] # the nodes would trust the visitor's
                          typed_per_filter_config: *no-check
                        - match: {prefix: /admin, case_sensitive: false} # many applications ignore case
                          route: {cluster: wiki, timeout: 0s}
                          typed_per_filter_config: {wiki: *skip}
                        - match: {prefix: /}
                          route: {cluster: wiki, timeout: 0s}
                          typed_per_filter_config: {wiki-admin: *skip}
                http_filters:
                  # Remove a visitor's identity headers on every path. Some applications read "_" and "." as "-".
                  - name: envoy.filters.http.header_mutation
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
                      mutations:
                        request_mutations:
                          - remove_on_match: {key_matcher: {safe_regex: {regex: "(x[^a-z](auth[^a-z]request|webauth|authentik)[^a-z]|(x[^a-z]forwarded|(x[^a-z])?remote)[^a-z](user|email|groups|name|preferred[^a-z]username|access[^a-z]token)$).*"}}}
                  - name: wiki
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
                      transport_api_version: V3
                      status_on_error: {code: ServiceUnavailable}
                      # Envoy sends the check only these headers, and Host and Authorization. Without "origin" and "sec-", the check can't
                      # recognize another site's requests, and lets them pass.
                      allowed_headers: &to-check
                        patterns:
                          - exact: cookie
                          - exact: origin
                          - prefix: sec-
                          - exact: accept
                          - exact: user-agent
                          - exact: x-requested-with
                          - safe_regex: {regex: "x[^a-z]auth[^a-z]request[^a-z].*"}
                      http_service:
                        server_uri: &nodes {uri: "http://holdfast", cluster: holdfast, timeout: 6s}
                        retry_policy: &retry
                          retry_on: connect-failure,reset,gateway-error
                          num_retries: 2
                          # Envoy also uses max_interval as each attempt's timeout. By default, that would be 250 ms.
                          retry_back_off: {base_interval: 0.025s, max_interval: 6s}
                        path_prefix: /auth/check?app=wiki&proxy=envoy&uri=
                        authorization_request: &visitor
                          headers_to_add: [{key: x-forwarded-for, value: "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"}]
                        authorization_response: &to-application
                          # These headers replace the visitor's own. Delete authorization if the application uses that header itself.
                          allowed_upstream_headers:
                            patterns: [{prefix: x-auth-request-}, {exact: authorization}, {exact: cookie}]
                  - name: wiki-admin
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
                      transport_api_version: V3
                      status_on_error: {code: ServiceUnavailable}
                      allowed_headers: *to-check
                      http_service:
                        server_uri: *nodes
                        retry_policy: *retry
                        path_prefix: /auth/check?app=wiki&groups=admins&proxy=envoy&uri=
                        authorization_request: *visitor
                        authorization_response: *to-application
                  - name: envoy.filters.http.router
                    typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}

  clusters:
    - name: wiki
      load_assignment:
        cluster_name: wiki
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 3000}}}
    - name: holdfast
      connect_timeout: 0.3s
      circuit_breakers: {thresholds: [{max_retries: 1024}]} # by default, only three of a dead node's checks are retried at once
      health_checks:
        - {http_health_check: {path: /readyz}, interval: 0.25s, no_traffic_interval: 1s, timeout: 2s, unhealthy_threshold: 1, healthy_threshold: 1}
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: {http_protocol_options: {}}
          common_http_protocol_options: {idle_timeout: 2s} # less than --drain-wait
      load_assignment:
        cluster_name: holdfast
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8081}}}
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8082}}}
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8083}}}

# The pattern for dot segments may exceed the default limit of 100.
layered_runtime:
  layers: [{name: static, static_layer: {re2.max_program_size.error_level: 300}}]
