# `helm test`: sends a message through the Service, receives it, and deletes its queue.
queue=helm-test-$(date +%s)
polymq send "$queue" hello
received=$(polymq receive "$queue")
polymq queues delete "$queue" --yes
echo "Received: $received"
test "$received" = hello
