package persons

import (
	"fmt"

	"github.com/dploda/dploda/internal/data/tags"
)

// Reason is why a run would break the register's invariant. It is an error, so that errors.Is finds it in a Refusal.
type Reason int

// The reasons, in the order in which they are reported.
const (
	OtherDomain    Reason = iota + 1 // an image belongs to another data domain
	Regrouped                        // earlier units are merged or split
	Contradicted                     // a unit has one person's id, and a few images of another
	Unclear                          // a unit has only new images, and an id that may have been passed on
	Namesake                         // a unit has only new images, and the id of somebody who has withdrawn from another data domain
	WithdrawnImage                   // an image of somebody who has withdrawn lies in another unit
	OtherCohort                      // a unit belongs to another cohort
	SharedImage                      // a unit has an image that another cohort has read for somebody else
	Redirected                       // only one of two runs leaves a unit out as a conflicting copy
)

// Error gives the cause and the remedy. It names no image and no number of them.
func (r Reason) Error() string {
	switch r {
	case OtherDomain:
		return "some of the images belong to another data domain"
	case Regrouped:
		return "the images are grouped into other units than in an earlier run of the data domain, " +
			"so a person could lose more privacy than its budget says: group them as that run did, " +
			"whose statement has the rule, or take out the images that have changed their unit"
	case Contradicted:
		return "a unit has the id of one earlier person, and a few images of another. If those images are misfiled, take them out. " +
			"If the units were numbered anew, give this one an id that nobody has had"
	case Unclear:
		return "the units were numbered anew, and one of them has only new images and the id of an earlier person who is missing. " +
			"If it is somebody new, give it an id that nobody has had. If it is that person, add the earlier images to it, or take it out"
	case Namesake:
		return "a unit has the id of somebody who has withdrawn from another data domain. " +
			"If it is that person, withdraw the id from this domain too, after registering the domain if it is new. If not, give the unit another id"
	case WithdrawnImage:
		return "another unit has an image or the id of a person who has withdrawn. " +
			"Take that image out, or give the unit another id. If the unit is that person, or its run has begun, withdraw it too"
	case OtherCohort:
		return "some of the units belong to another cohort, and would pay twice"
	case SharedImage:
		return "a unit has an image that another cohort has read for another unit. " +
			"If it is nobody's, as a test card is, take it out. If the units are one person, give them the earlier id"
	case Redirected:
		return "of this run and an earlier one of the data domain, only one leaves some images out as conflicting copies, " +
			"which have other labels or lie in both splits. The budget does not cover that for sampled batches: " +
			"take those images and all their copies out, or name them in data.ignore"
	}
	return fmt.Sprintf("reason %d", int(r))
}

// Refusal is why a run may not take place.
type Refusal struct {
	Reason Reason
	// Domain and Cohort say where the images belong, for OtherDomain, OtherCohort and SharedImage.
	Domain string
	Cohort int
	// images is a function so that no formatter prints a tag.
	images func() []tags.Tag
}

// Images returns the tags of the images that are concerned, in ascending order.
func (r *Refusal) Images() []tags.Tag { return r.images() }

func (r *Refusal) Error() string {
	switch r.Reason {
	case OtherDomain:
		return fmt.Sprintf("some of the images belong to data domain %q", r.Domain)
	case OtherCohort:
		return fmt.Sprintf("some of the units belong to cohort %d of data domain %q, and would pay twice", r.Cohort, r.Domain)
	case SharedImage:
		return fmt.Sprintf("cohort %d: %v", r.Cohort, r.Reason)
	}
	return r.Reason.Error()
}

func (r *Refusal) Unwrap() error { return r.Reason }

// objections collects the findings for the first Reason that has any.
type objections struct {
	first  Refusal
	images []tags.Tag
}

// raise notes a finding.
func (o *objections) raise(r Refusal, images ...tags.Tag) {
	if o.first.Reason == 0 || r.Reason < o.first.Reason {
		o.first = r
		o.images = nil
	}
	if r.Reason == o.first.Reason {
		o.images = append(o.images, images...)
	}
}

// refusal returns nil if nothing was raised.
func (o *objections) refusal() *Refusal {
	if o.first.Reason == 0 {
		return nil
	}
	r := o.first
	r.images = func() []tags.Tag { return tags.Merge(o.images) }
	return &r
}
