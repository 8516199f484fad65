package ringallreduce

import "github.com/nats-io/nats.go"

// Subscription lets a test receive without a link.
func (m *Mailbox) Subscription() *nats.Subscription { return m.sub }
