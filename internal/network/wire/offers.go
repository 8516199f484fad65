package wire

import "encoding/base64"

// A worker that can compute on several kinds of device says one Hello for each, in one message of
// the bus: the last in its body, and those that it prefers in its header. Through a server
// without headers, the body alone arrives.

// MaxOffers is how many Hellos a header holds at most.
const MaxOffers = 15

const offerKey = "Dploda-Hello"

// OfferHeader is the header with these encoded messages; nil for none.
func OfferHeader(hellos [][]byte) map[string][]string {
	if len(hellos) == 0 {
		return nil
	}
	values := make([]string, len(hellos))
	for i, b := range hellos {
		values[i] = base64.StdEncoding.EncodeToString(b)
	}
	return map[string][]string{offerKey: values}
}

// Offers are the signed messages of such a header, in their order. What cannot be read is left
// out: it may be of a later version, and the body is an offer, too.
func Offers(header map[string][]string) (offers []*Signed) {
	values := header[offerKey]
	for _, v := range values[:min(len(values), MaxOffers)] {
		b, err := base64.StdEncoding.DecodeString(v)
		if err != nil {
			continue
		}
		m, _ := Decode(b)
		if signed, ok := m.(*Signed); ok {
			offers = append(offers, signed)
		}
	}
	return offers
}
