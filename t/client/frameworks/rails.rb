# ruby rails.rb send|test|retries|RECEIPT_HANDLE
#
# Runs the Rails files of docs/jobs/frameworks.md, which are in $APP. Debian has no Shoryuken,
# so stand-ins for it and Active Job print each send. Sidekiq is real.

require "json"
require "ostruct"
require "sidekiq"
require "yaml"

class String
  def constantize = Object.const_get(self)
end

module Rails
  def self.env = OpenStruct.new(test?: ARGV[0] == "test")
end

module Aws
  module SQS
    Client = OpenStruct
  end
end

module Shoryuken
  class << self
    attr_accessor :sqs_client, :cache_visibility_timeout

    def exception_handlers = @exception_handlers ||= []
  end

  module ActiveJob
    class JobWrapper
      def self.shoryuken_options(auto_visibility_timeout:) = nil
    end
  end
end

module ActiveJob
  class Base
    class << self
      attr_accessor :queue_adapter

      def set(...) = new(...)
    end

    def initialize(queue:, wait_until:)
      @queue = queue
      @time = wait_until.to_f
    end

    def logger = Logger.new(nil)

    def perform_later(*arguments)
      Base.queue_adapter.enqueue_at({ QueueUrl: @queue, MessageBody: arguments.to_json }, @time)
    end
  end

  module QueueAdapters
    class ShoryukenAdapter
      def enqueue(job, delay_seconds:) = puts(job.merge(DelaySeconds: delay_seconds).to_json)
      def enqueue_all(_jobs) = nil
    end
  end
end

Dir["#{ENV.fetch("APP")}/*.rb"].each { |initializer| load initializer }

class InvoiceJob
  include Sidekiq::Job
  sidekiq_options queue: YAML.load_file("#{ENV.fetch("APP")}/shoryuken.yml")["queues"].first

  def perform = raise("declined")
end

if ARGV[0] == "send"
  InvoiceJob.perform_async(1)
  InvoiceJob.perform_in(86_400, 2)
elsif ARGV[0] == "test"
  p ActiveJob::Base.queue_adapter, Sidekiq.client_middleware.to_a
elsif ARGV[0] == "retries"
  [false, 0, 3, true].each do |retries|
    SidekiqClassJob.allocate.perform("InvoiceJob", "[]", retries)
  rescue RuntimeError
    puts retries
  end
else
  Shoryuken.exception_handlers.first.call(RuntimeError.new("card declined"), nil, OpenStruct.new(receipt_handle: ARGV[0]))
end
