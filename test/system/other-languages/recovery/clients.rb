# README.md describes what each client does.
require 'bunny'

$stdout.sync = true
ARGV.map do |name|
  password = ENV.fetch("SECRET_#{name.split('-').last}")
  # Bunny would write a publish into the handshake of its recovery, which any broker refuses.
  recovering = false
  hooks = { recovery_attempt_started: -> { recovering = true }, recovery_completed: -> { recovering = false } }
  channel = Bunny.new(host: '127.0.0.1', port: ENV.fetch('PORT_amqp').to_i, user: 'app', password: password, **hooks).start.create_channel
  exchange = channel.fanout(name)
  channel.queue('', exclusive: true).bind(exchange).subscribe { |_, _, body| print "received #{name} #{body}\n" }
  Thread.new do
    loop do
      sleep 1
      exchange.publish((Time.now.to_f * 1000).to_i.to_s) unless recovering
    rescue StandardError => e
      print "#{name}: #{e.class}\n"
    end
  end
end.each(&:join)
