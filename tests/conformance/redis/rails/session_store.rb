sessions = ActiveSupport::Cache.lookup_store(:redis_cache_store, url: ENV["SESSION_REDIS_URL"], reconnect_attempts: 1,
  read_timeout: 5, error_handler: ->(exception:, **) { raise exception })
Rails.application.config.session_store :cache_store, key: "_shop", expire_after: 1.day, cache: sessions

# Rails 6 ignores what an error_handler raises.
sessions.define_singleton_method(:handle_exception) { |exception:, **| raise exception }
