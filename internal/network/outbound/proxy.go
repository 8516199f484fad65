// Package outbound reads from the environment how this machine reaches servers outside its site: through which proxy,
// and trusting which certificate authorities. Downloads and the connection to a relay both follow it.
package outbound

import (
	"cmp"
	"errors"
	"net/url"
	"os"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// proxyVariable is the proxy for downloads and for the relay where HTTPS_PROXY or HTTP_PROXY names none; NO_PROXY
// applies to it too.
const proxyVariable = "ALL_PROXY"

// ErrProxyURL does not quote the URL, which may hold a password.
var ErrProxyURL = errors.New("the proxy's URL cannot be read: in its password, write a sign such as / or # as %2F or %23")

// Proxy returns the proxy for an http or https URL, or nil. Loopback has none.
func Proxy(target *url.URL) (*url.URL, error) {
	c := httpproxy.FromEnvironment()
	text := c.HTTPProxy
	if target.Scheme == "https" {
		text = c.HTTPSProxy
	}
	text = cmp.Or(text, os.Getenv(strings.ToLower(proxyVariable)), os.Getenv(proxyVariable))
	// The library only decides whether a proxy applies: it would pass over a URL that it cannot read, or guess at it.
	c.HTTPProxy = "any"
	c.HTTPSProxy = "any"
	if applies, err := c.ProxyFunc()(target); applies == nil || text == "" {
		return nil, err
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	via, err := url.Parse(text)
	if err != nil || strings.Contains(via.Path+via.RawQuery+via.Fragment, "@") {
		return nil, ErrProxyURL
	}
	return via, nil
}
