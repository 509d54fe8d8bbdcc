# README.md describes what each client does.
require 'bunny'

$stdout.sync = true
ARGV.map do |name|
  password = ENV.fetch("SECRET_#{name.split('-').last}")
  channel = Bunny.new(host: '127.0.0.1', port: ENV.fetch('PORT_amqp').to_i, user: 'app', password: password).start.create_channel
  exchange = channel.fanout(name)
  channel.queue('', exclusive: true).bind(exchange).subscribe { |_, _, body| print "received #{name} #{body}\n" }
  Thread.new do
    loop do
      sleep 1
      exchange.publish((Time.now.to_f * 1000).to_i.to_s)
    rescue StandardError => e
      print "#{name}: #{e.inspect}\n"
    end
  end
end.each(&:join)
