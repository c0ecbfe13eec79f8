# A shop on Rails, whose sessions are in its Redis cache store. session_store.rb is its initializer.
ENV["RAILS_ENV"] = "production"
%w[logger rails active_support/all action_controller/railtie redis webrick].each { |name| require name }

class Shop < Rails::Application
  config.root = __dir__
  config.secret_key_base = "of no secret" * 6
  config.eager_load = config.cache_classes = true
  config.cache_store = :null_store
  config.logger = Logger.new($stderr)
  config.log_level = :error
end
ENV["SESSION_REDIS_URL"] = ENV["REDIS_URL"]
require_relative "session_store"

class ShopController < ActionController::Base
  def show
    form_authenticity_token # as every page with a form does; it gives a visitor without a session a new one
    render json: { user: session[:user] || "", cart: session[:cart] || 0 }
  end

  def login
    reset_session
    session[:user] = params[:user]
    show
  end

  def cart
    session[:cart] = (session[:cart] || 0) + 1
    show
  end

  def logout
    reset_session
    show
  end
end

Shop.initialize!
Shop.routes.draw do
  root "shop#show"
  %w[login cart logout].each { |name| post name => "shop##{name}" }
end
host, port = ENV["SHOP_ADDR"].split(":")
Rack::Handler::WEBrick.run Shop, Host: host, Port: port, AccessLog: []
