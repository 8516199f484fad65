package dataset

import (
	"bytes"
	"encoding/binary"
	"image"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// The pixels are those of Pillow's ImageOps.exif_transpose.
func TestUpright(t *testing.T) {
	for i, want := range []codec.Image{
		{C: 1, H: 2, W: 3, Pix: []uint8{1, 2, 3, 4, 5, 6}},
		{C: 1, H: 2, W: 3, Pix: []uint8{3, 2, 1, 6, 5, 4}},
		{C: 1, H: 2, W: 3, Pix: []uint8{6, 5, 4, 3, 2, 1}},
		{C: 1, H: 2, W: 3, Pix: []uint8{4, 5, 6, 1, 2, 3}},
		{C: 1, H: 3, W: 2, Pix: []uint8{1, 4, 2, 5, 3, 6}},
		{C: 1, H: 3, W: 2, Pix: []uint8{4, 1, 5, 2, 6, 3}},
		{C: 1, H: 3, W: 2, Pix: []uint8{6, 3, 5, 2, 4, 1}},
		{C: 1, H: 3, W: 2, Pix: []uint8{3, 6, 2, 5, 1, 4}},
	} {
		got := codec.Image{C: 1, H: 2, W: 3, Pix: []uint8{1, 2, 3, 4, 5, 6}}.Upright(i + 1)
		if got.H != want.H || got.W != want.W || !slices.Equal(got.Pix, want.Pix) {
			t.Errorf("orientation %d: %+v, want %+v", i+1, got, want)
		}
	}
}

// withEXIF is a JPEG file with a camera's EXIF data: its maker, and an orientation.
func withEXIF(file []byte, order binary.AppendByteOrder, orientation uint16) []byte {
	tiff := []byte("II")
	if order == binary.AppendByteOrder(binary.BigEndian) {
		tiff = []byte("MM")
	}
	tiff = order.AppendUint32(order.AppendUint16(tiff, 42), 8)
	tiff = order.AppendUint16(tiff, 2)
	for _, entry := range []struct{ tag, kind, value uint16 }{{0x010f, 2, 0x41}, {0x0112, 3, orientation}} {
		tiff = order.AppendUint16(order.AppendUint16(tiff, entry.tag), entry.kind)
		tiff = order.AppendUint16(order.AppendUint16(order.AppendUint32(tiff, 1), entry.value), 0)
	}
	segment := append([]byte("Exif\x00\x00"), order.AppendUint32(tiff, 0)...)
	head := binary.BigEndian.AppendUint16([]byte{0xff, 0xe1}, uint16(len(segment)+2))
	return slices.Concat(file[:2], head, segment, file[2:])
}

// TestPNGLiesUnlessUpright: the first release took PNG files as they lie, so that a config that says
// nothing means that for ever, and its stopped runs go on. The owner is told.
func TestPNGLiesUnlessUpright(t *testing.T) {
	t.Parallel()
	plain := testfiles.PNG(t, testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 5, 3))))
	exif := withEXIF([]byte{0xff, 0xd8}, binary.BigEndian, 6)
	stored, err := codec.Decode(bytes.NewReader(plain))
	if err != nil {
		t.Fatal(err)
	}
	s := Source{Kind: KindFolder, Folder: tree(t, map[string][]byte{"a/1.png": afterHeader(plain, chunk("eXIf", exif[12:]...))}), Classes: ab}
	plainly, err := s.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	key := []byte("a secret of this site")
	s.Kept = keptIn(t.TempDir(), key)
	settle()
	for i, upright := range []bool{false, true, false, true} {
		s.Transform.Upright = upright
		o, anew := opened(t, s)
		if kept := i >= 2; kept != (anew == 0) {
			t.Errorf("upright %v: %d files were decoded", upright, anew)
		}
		if !slices.Equal(tagsOf(t, key, o), tagsOf(t, key, plainly)) {
			t.Errorf("upright %v: other tags than with nothing kept", upright)
		}
		want := stored
		if upright {
			want = stored.Upright(6)
		}
		if _, h, w := o.Shape(); h != want.H || w != want.W || !slices.Equal(o.Image(0), want.Pix) {
			t.Errorf("upright %v: %d x %d pixels", upright, w, h)
		}
		if told := strings.Contains(strings.Join(o.Remarks(EachImage(1)), "\n"), "data.transform.upright"); told == upright {
			t.Errorf("upright %v: the owner is told: %v", upright, told)
		}
	}
}

// A photo that was taken with the camera on its side is read as people see it.
func TestPhotosStandUpright(t *testing.T) {
	file := testfiles.JPEG(t, testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 24, 16))))
	stored, err := codec.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		for said, turned := range map[uint16]int{1: 1, 6: 6, 8: 8, 0: 1, 9: 1} {
			got, err := codec.Decode(bytes.NewReader(withEXIF(file, order, said)))
			if want := stored.Upright(turned); err != nil || got.H != want.H || got.W != want.W || !slices.Equal(got.Pix, want.Pix) {
				t.Errorf("%v, orientation %d: %d x %d pixels, %v", order, said, got.W, got.H, err)
			}
		}
	}
}
