package dataset

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"image"
	"image/color"
	"maps"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// spot is a black image with a rectangle of one value.
func spot(w, h int, at image.Rectangle, value uint8) *image.Gray {
	m := image.NewGray(image.Rect(0, 0, w, h))
	for i := range m.Pix {
		if image.Pt(i%w, i/w).In(at) {
			m.Pix[i] = value
		}
	}
	return m
}

func pngWithEXIF(file []byte, orientation int) []byte {
	chunk := append([]byte("eXIf"), withEXIF([]byte{0xff, 0xd8}, binary.BigEndian, uint16(orientation))[12:]...)
	const header = 33
	return slices.Concat(file[:header], binary.BigEndian.AppendUint32(nil, uint32(len(chunk)-4)), chunk, binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(chunk)), file[header:])
}

// bounds holds the pixels for which in is true.
func bounds(pix []uint8, w int, in func(uint8) bool) (b image.Rectangle) {
	for i, v := range pix {
		if in(v) {
			b = b.Union(image.Rect(i%w, i/w, i%w+1, i/w+1))
		}
	}
	return b
}

func annotated(dir, format, at string, boxes bool, value string) Source {
	return Source{Kind: KindFolder, Folder: dir, Layout: layout.Layout{Split: layout.Split{Train: "images"}, Paths: "**"}, Annotations: &annotation.Spec{
		Format: format, Places: []annotation.Place{{Images: "images/**/NAME", At: at}}, Kinds: []string{"spot"}, Values: []string{value}, Boxes: boxes}}
}

// TestAnnotationsMoveWithTheirImages: a white rectangle stays under its mask, polygon and box,
// whatever turns, cuts and scales the image.
func TestAnnotationsMoveWithTheirImages(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	between := func(low, high int) int { return low + random.IntN(high-low+1) }
	for trial := range 200 {
		w, h, orientation := between(40, 70), between(40, 70), 1+trial%8
		if trial%5 == 0 {
			h = w
		}
		at := image.Rect(0, 0, between(10, 16), between(10, 16)).Add(image.Pt(between(10, w-26), between(10, h-26)))
		stored := spot(w, h, at, 255)
		file := pngWithEXIF(testfiles.PNG(t, stored), orientation)
		if trial%3 == 0 {
			file = withEXIF(testfiles.JPEG(t, stored), binary.BigEndian, uint16(orientation))
		}
		unturned, mask := random.IntN(2) == 0, stored
		if !unturned {
			p := codec.Image{C: 1, H: h, W: w, Pix: stored.Pix}.Upright(orientation)
			w, h, at = p.W, p.H, bounds(p.Pix, p.W, func(v uint8) bool { return v > 0 })
			mask = spot(w, h, at, 255)
		}
		maskFile := testfiles.PNG(t, mask)
		if trial%7 == 0 { // its own EXIF data count
			maskFile = pngWithEXIF(testfiles.PNG(t, stored), orientation)
		}
		x0, y0, x1, y1 := float64(at.Min.X)/float64(w), float64(at.Min.Y)/float64(h), float64(at.Max.X)/float64(w), float64(at.Max.Y)/float64(h)
		dir := tree(t, map[string][]byte{"images/a.png": file, "masks/a.png": maskFile, "labels/a.txt": fmt.Appendln(nil, 0, x0, y0, x1, y0, x1, y1, x0, y1)})
		tr := Transform{Upright: random.IntN(2) == 0}
		for side := range 4 * random.IntN(2) {
			tr.CropMargins[side] = float64(between(0, 12))
		}
		if mode := random.IntN(4); mode > 0 {
			tr.Resize, tr.KeepProportions, tr.Fill = [2]int{between(30, 90), between(30, 90)}, mode == 2, mode == 3
		}
		if random.IntN(3) == 0 {
			tr.Crop = [2]int{between(20, 29), between(20, 29)}
		}
		if random.IntN(3) == 0 {
			tr.Pad = [2]int{between(90, 99), between(90, 99)}
		}
		for _, s := range []Source{annotated(dir, "masks", "masks/NAME", false, "255"), annotated(dir, "yolo", "labels/NAME", false, "0"), annotated(dir, "yolo", "labels/NAME", true, "0")} {
			s.Transform, s.Annotations.Unturned = tr, unturned
			o, err := s.Open(Train)
			if err != nil {
				t.Fatal(trial, err)
			}
			a, pixels := o.Annotation(0), o.Image(0)
			kept := len(a.Objects) // a sliver keeps a pixel
			for i, label := range a.Mask {
				if v := pixels[i]; label == 0 && v > 200 || label != 0 && v < 40 {
					if kept--; kept < 0 {
						t.Fatalf("trial %d, %s, %+v: pixel %d is %d, with the label %d", trial, s.Annotations.Line(), tr, i, v, label)
					}
				}
			}
		}
	}
}

func TestATinyLesionSurvivesScaling(t *testing.T) {
	t.Parallel()
	mask := spot(400, 400, image.Rect(200, 200, 300, 300), 1)
	mask.Pix[30*400+110] = 1
	s := annotated(tree(t, map[string][]byte{"images/a.png": testfiles.PNG(t, mask), "masks/a.png": testfiles.PNG(t, mask)}), "masks", "masks/NAME", false, "1")
	s.Transform.Resize = [2]int{16, 16}
	o, err := s.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	want := spot(16, 16, image.Rect(8, 8, 12, 12), 1).Pix
	if want[1*16+4] = 1; !slices.Equal(o.Annotation(0).Mask, want) {
		t.Errorf("got %v", o.Annotation(0).Objects)
	}
}

// nifti has 8 x 6 x depth voxels. With mirrored it stores the same volume from left to right and from the top.
// Shifts move it to the front.
func nifti(depth int, mirrored bool, voxel func(x, y, z int) uint8, shifts ...float32) []byte {
	b, le := make([]byte, 352), binary.LittleEndian
	le.PutUint32(b, 348)
	for at, v := range map[int]int{40: 3, 42: 8, 44: 6, 46: depth, 70: 2, 72: 8, 254: 1} {
		le.PutUint16(b[at:], uint16(v))
	}
	sign, left, top := float32(1), float32(0), float32(0)
	if mirrored {
		sign, left, top = -1, 7, float32(depth-1)
	}
	for at, v := range map[int]float32{108: 352, 280: sign, 292: left, 300: 1, 320: sign, 324: top} {
		le.PutUint32(b[at:], math.Float32bits(v))
	}
	for _, by := range shifts {
		le.PutUint32(b[308:], math.Float32bits(by))
	}
	copy(b[344:], "n+1")
	for i := range 8 * 6 * depth {
		x, y, z := i%8, i/8%6, i/48
		if mirrored {
			x, z = 7-x, depth-1-z
		}
		b = append(b, voxel(x, y, z))
	}
	return testfiles.Gzip(b)
}

func TestMasksOfVolumes(t *testing.T) {
	t.Parallel()
	label := func(x, y, z int) uint8 { return uint8((x/3 + y/4 + z) % 3) }
	files := map[string][]byte{"dataset.json": []byte(`{"labels": {"background": 0, "liver": 1, "tumour": 2}}`)}
	for n := range 4 {
		files[fmt.Sprintf("imagesTr/c%d_0000.nii.gz", n)] = nifti(5, n%2 == 0, func(x, y, z int) uint8 { return 100 * label(x, y, z) })
		files[fmt.Sprintf("labelsTr/c%d.nii.gz", n)] = nifti(5, n/2 == 0, label)
	}
	for _, plane := range []string{"axial", "coronal", "sagittal"} {
		found, o := surveyAndOpen(t, tree(t, files), Known{Layout: layout.Layout{Slices: codec.Slices{Count: 3, Plane: plane}}})
		if !slices.Equal(found.Annotations.Kinds, []string{"liver", "tumour"}) || o.Len() != 12 {
			t.Fatalf("%d images, %+v", o.Len(), found.Annotations)
		}
		for i := range o.Len() {
			if !slices.EqualFunc(o.Image(i), o.Annotation(i).Mask, func(v, label uint8) bool { return v == 100*label }) {
				t.Errorf("%s: image %d has another mask", plane, i)
			}
		}
	}
	files["labelsTr/c1.nii.gz"] = nifti(6, false, label)
	if found, err := SurveyAs(tree(t, files), Known{Layout: layout.Layout{Slices: codec.Slices{Count: 3}}}); err != nil || !strings.Contains(fmt.Sprint(found.Problems()), "has 5 slices, and its mask labelsTr/c1.nii.gz has 6") {
		t.Errorf("%v, %+v", err, found)
	}
}

func surveyAndOpen(t *testing.T, dir string, known Known) (*Found, *Opened) {
	t.Helper()
	found, err := SurveyAs(dir, known)
	if err != nil {
		t.Fatal(err)
	}
	if found.Annotations == nil || found.Questions != nil || found.Annotations.Questions != nil {
		t.Fatal(found.Problems())
	}
	o, err := Source{Kind: KindFolder, Folder: found.Folder, Layout: found.Layout, Classes: found.Classes, Annotations: &found.Annotations.Spec}.Open(Train)
	if err == nil {
		err = o.sharedAnnotation(Grouped(unitsOfFiles(o)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return found, o
}

func unitsOfFiles(o *Opened) (units []uint32) {
	for _, file := range imagesInFiles(o.Len(), o.Names) {
		units = append(units, uint32(file))
	}
	return units
}

// A collection is images of 32 x 24 pixels with a white rectangle each, whose kind alternates.
type collection struct {
	t     *testing.T
	files map[string][]byte
}

func rectangleOf(n int) image.Rectangle {
	return image.Rect(0, 0, 8, 8).Add(image.Pt(8*(n%4), 8*(n%3)))
}

// each adds twelve files. In their names, # is the number, @ its remainder by 6, and % one of two classes.
func (c collection) each(name string, content func(n int) []byte) collection {
	for n := range 12 {
		c.files[strings.NewReplacer("#", fmt.Sprint(n), "@", fmt.Sprint(n%6), "%", []string{"cut", "hole"}[n/6]).Replace(name)] = content(n)
	}
	return c
}

func (c collection) drawn(name string, values ...uint8) collection {
	return c.each(name, func(n int) []byte {
		m := spot(32, 24, rectangleOf(n), values[n%len(values)])
		if strings.HasSuffix(name, ".jpg") {
			return testfiles.JPEG(c.t, m)
		}
		return testfiles.PNG(c.t, m)
	})
}

func (c collection) images(names ...string) collection {
	for _, name := range names {
		c.drawn(name, 255)
	}
	return c
}

// palette has VOC's colours, and a void pixel in a corner outside the rectangle.
func (c collection) palette(name string) collection {
	return c.each(name, func(n int) []byte {
		m := image.NewPaletted(image.Rect(0, 0, 32, 24), color.Palette{color.Black, color.RGBA{128, 0, 0, 255}, color.RGBA{0, 128, 0, 255}, color.RGBA{224, 224, 192, 255}})
		m.Pix = spot(32, 24, rectangleOf(n), uint8(1+n%2)).Pix
		m.Pix[0] = cmp.Or(m.Pix[0], 3)
		return testfiles.PNG(c.t, m)
	})
}

// fill puts an image's number, kind and coordinates into a text.
func fill(text string, n int) string {
	r := rectangleOf(n)
	x0, y0, x1, y1 := float64(r.Min.X), float64(r.Min.Y), float64(r.Max.X), float64(r.Max.Y)
	var pairs []string
	for key, v := range map[string]any{"n": n, "id": n % 2, "kind": []string{"cat", "dog"}[n%2], "x0": x0, "y0": y0, "x1": x1, "y1": y1, "x0+": x0 + 1, "y0+": y0 + 1,
		"cx": (x0 + 4) / 32, "cy": (y0 + 4) / 24, "w": 8. / 32, "h": 8. / 24, "l": x0 / 32, "t": y0 / 24, "r": x1 / 32, "b": y1 / 24,
		"runs": fmt.Sprint(x0*24+y0, strings.Repeat(",8,16", 7), ",8,", (32-x1)*24+24-y1)} {
		pairs = append(pairs, "$"+key+"$", fmt.Sprint(v))
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func (c collection) texts(name, text string) collection {
	return c.each(name, func(n int) []byte { return []byte(fill(text, n)) })
}

func (c collection) text(name, text string) collection {
	c.files[name] = []byte(text)
	return c
}

func joined(text, separator string) string {
	var all []string
	for n := range 12 {
		all = append(all, fill(text, n))
	}
	return strings.Join(all, separator)
}

func (c collection) coco(name, file, object string) collection {
	return c.text(name, `{"info": {}, "annotations": [`+joined(`{"image_id": $n$, "category_id": $id$, `+object+`}`, ",")+`], "images": [`+
		joined(`{"id": $n$, "file_name": "`+file+`", "width": 32, "height": 24}`, ",")+`], "categories": [{"id": 9, "name": "unused"}, {"id": 0, "name": "cat"}, {"id": 1, "name": "dog"}]}`)
}

const (
	cocoBox = `"bbox": [$x0$, $y0$, 8, 8], "segmentation": []`
	yoloBox = "$id$ $cx$ $cy$ $w$ $h$\n"
	vocBox  = `<annotation><size><width>32</width><height>24</height></size><object><name>$kind$</name><bndbox><xmin>$x0+$</xmin><ymin>$y0+$</ymin><xmax>$x1$</xmax><ymax>$y1$</ymax></bndbox></object></annotation>`
)

// TestAnnotationsAsPeopleHaveThem: in each layout, the regions that a run reads are the white pixels.
func TestAnnotationsAsPeopleHaveThem(t *testing.T) {
	t.Parallel()
	set := func() collection { return collection{t, map[string][]byte{}} }
	zipped := func(c collection) []byte { return testfiles.Zip(t, zip.Store, c.files) }
	flags := func(k survey.Annotations) Known { return Known{Annotations: k} }
	black := func(int) []byte { return testfiles.PNG(t, spot(32, 24, image.Rectangle{}, 0)) }
	half := func(right int) func(int) []byte {
		return func(n int) []byte {
			r := rectangleOf(n)
			return testfiles.PNG(t, spot(32, 24, r.Intersect(r.Add(image.Pt(right, 0))), 255))
		}
	}
	for name, c := range map[string]struct {
		collection
		known Known
		want  string // the training and held-out images, classes and kinds
	}{
		"Kvasir":           {set().images("Kvasir-SEG/images/c#.jpg", "Kvasir-SEG/masks/c#.jpg").text("Kvasir-SEG/kavsir_bboxes.json", "{}"), Known{}, "12 0 [images] [region]"},
		"0/1 and 0/255":    {set().images("images/#.png").drawn("masks/#.png", 1, 255), Known{}, "12 0 [images] [region]"},
		"img_ and mask_":   {set().images("images/img_#.png", "masks/mask_#.png"), Known{}, "12 0 [images] [region]"},
		"one zip":          {set().text("a.zip", string(zipped(set().images("a/images/#.png", "a/masks/#.png")))), Known{}, "12 0 [images] [region]"},
		"two zips":         {set().text("images.zip", string(zipped(set().images("#.png")))).text("masks.zip", string(zipped(set().images("#.png")))), Known{}, "12 0 [images] [region]"},
		"ISIC":             {set().images("ISIC_Task1-2_Training_Input/I_#.jpg", "ISIC_Task1_Training_GroundTruth/I_#_segmentation.png", "ISIC_Task1-2_Test_Input/J_#.jpg", "ISIC_Task1_Test_GroundTruth/J_#_segmentation.png").text("ISIC_Task1-2_Training_Input/LICENSE.txt", "CC"), Known{}, "12 12 [images] [region]"},
		"BUSI":             {set().images("%/% (@).png").each("%/% (@)_mask.png", half(4)).each("%/% (@)_mask_1.png", half(-4)), Known{}, "12 0 [cut hole] [region]"},
		"kaggle_3m":        {set().images("TCGA_CS_494@/TCGA_#.png", "TCGA_CS_494@/TCGA_#_mask.png"), Known{Layout: layout.Layout{Paths: "*/*"}}, "12 0 [images] [region]"},
		"KiTS":             {set().images("case_#/imaging.png", "case_#/segmentation.png"), Known{Layout: layout.Layout{Paths: "*/*"}}, "12 0 [images] [region]"},
		"flat masks":       {set().images("%/#.png", "masks/#.png"), Known{}, "12 0 [cut hole] [region]"},
		"classes within":   {set().images("images/%/#.png", "masks/%/#.png"), Known{}, "12 0 [cut hole] [region]"},
		"parts within":     {set().images("images/train/%/#.png", "masks/train/%/#.png", "images/test/%/t#.png", "masks/test/%/t#.png"), Known{}, "12 12 [cut hole] [region]"},
		"XML beside":       {set().images("images/%/#.jpg").texts("annotations/#.xml", vocBox), Known{}, "12 0 [cut hole] [cat dog]"},
		"MMSegmentation":   {set().images("img_dir/train/#.jpg", "ann_dir/train/#.png", "img_dir/val/v#.jpg", "ann_dir/val/v#.png"), Known{}, "12 12 [images] [region]"},
		"a class lab":      {set().images("lab/#.png", "field/#.png", "lab/#_mask.png", "field/#_mask.png"), Known{}, "24 0 [field lab] [region]"},
		"DeepCrack":        {set().images("train_img/#.jpg", "train_lab/#.png"), Known{}, "12 0 [images] [region]"},
		"labels beside":    {set().images("images/#.png", "masks/#.png").text("labels.csv", "image,label\n"+joined("$n$.png,$kind$", "\n")), Known{}, "12 0 [cat dog] [region]"},
		"nnU-Net":          {set().images("imagesTr/la_#_0000.png").drawn("labelsTr/la_#.png", 1, 2).text("dataset.json", `{"labels": {"0": "background", "1": "cat", "2": "dog"}}`), Known{}, "12 0 [images] [cat dog]"},
		"MVTec AD":         {set().each("train/good/#.png", black).each("test/good/@.png", black).images("test/%/@.png", "ground_truth/%/@_mask.png"), Known{}, "30 0 [cut good hole] [region]"},
		"Roboflow's masks": {set().images("train/#_jpg.rf.a1.jpg", "valid/#_jpg.rf.b2.jpg").drawn("train/#_jpg.rf.a1_mask.png", 1, 2).drawn("valid/#_jpg.rf.b2_mask.png", 1, 2).text("train/_classes.csv", "Pixel Value, Class\n0, background\n1, cat\n2, dog"), Known{}, "12 12 [images] [cat dog]"},
		"CVAT's masks":     {set().images("JPEGImages/#.jpg").palette("SegmentationClass/#.png").palette("SegmentationObject/#.png").text("labelmap.txt", "# label:color_rgb:parts:actions\nbackground:0,0,0::\ncat:128,0,0::\ndog:0,128,0::").text("ImageSets/Segmentation/default.txt", "1\n2"), Known{}, "12 0 [images] [cat dog]"},
		"VOC's masks":      {set().images("VOC2012/JPEGImages/#.jpg").palette("VOC2012/SegmentationClass/#.png"), Known{}, "12 0 [images] [aeroplane bicycle]"},
		"VOC":              {set().images("JPEGImages/#.jpg").texts("Annotations/#.xml", vocBox).text("ImageSets/Main/train.txt", "1\n2"), Known{}, "12 0 [images] [cat dog]"},
		"labelImg":         {set().images("#.jpg").texts("#.xml", vocBox), Known{}, "12 0 [images] [cat dog]"},
		"XML in classes":   {set().images("%/#.jpg").texts("%/#.xml", vocBox), Known{}, "12 0 [cut hole] [cat dog]"},
		"COCO":             {set().images("train2017/#.jpg", "val2017/#.jpg").coco("annotations/instances_train2017.json", "$n$.jpg", `"segmentation": [[$x0$, $y0$, $x1$, $y0$, $x1$, $y1$, $x0$, $y1$]]`).coco("annotations/instances_val2017.json", "$n$.jpg", cocoBox), Known{}, "12 12 [images] [cat dog]"},
		"Roboflow's COCO":  {set().images("train/#.jpg", "valid/#.jpg", "test/#.jpg").coco("train/_annotations.coco.json", "$n$.jpg", cocoBox).coco("valid/_annotations.coco.json", "$n$.jpg", cocoBox).coco("test/_annotations.coco.json", "$n$.jpg", cocoBox), Known{}, "12 12 [images] [cat dog]"},
		"CVAT's COCO":      {set().images("images/default/#.jpg").coco("annotations/instances_default.json", "$n$.jpg", `"segmentation": {"size": [24, 32], "counts": [$runs$]}`), Known{}, "12 0 [images] [cat dog]"},
		"boxes of RLE":     {set().images("images/#.jpg").coco("result.json", `..\\uploads\\$n$.jpg`, `"segmentation": {"size": [24, 32], "counts": [$runs$]}`), flags(survey.Annotations{Boxes: true}), "12 0 [images] [cat dog]"},
		"Ultralytics":      {set().images("images/train/#.jpg", "images/val/#.jpg").each("images/train/empty.png", black).texts("labels/train/#.txt", yoloBox).texts("labels/val/#.txt", yoloBox).text("data.yaml", "names:\n  0: cat\n  1: dog"), Known{}, "13 12 [images] [cat dog]"},
		"Roboflow's YOLO":  {set().images("train/images/#.jpg", "valid/images/#.jpg").texts("train/labels/#.txt", "$id$ $l$ $t$ $r$ $t$ $r$ $b$ $l$ $b$").texts("valid/labels/#.txt", yoloBox).text("data.yaml", "nc: 2\nnames: ['cat', 'dog']").text("README.roboflow.txt", "x"), Known{}, "12 12 [images] [cat dog]"},
		"CVAT's YOLO":      {set().images("obj_train_data/#.jpg").texts("obj_train_data/#.txt", yoloBox).text("obj.names", "cat\r\ndog\r\n").text("obj.data", "classes = 2").text("train.txt", joined("data/obj_train_data/$n$.jpg", "\n")), Known{}, "12 0 [images] [cat dog]"},
		"joined kinds":     {set().images("images/#.jpg").texts("labels/#.txt", yoloBox).text("classes.txt", "cat\ndog"), flags(survey.Annotations{Kinds: []string{"pet=cat,1"}}), "12 0 [images] [pet]"},
		"corners":          {set().images("images/#.jpg").text("boxes.csv", "filename,width,height,class,xmin,ymin,xmax,ymax\n"+joined("$n$.jpg,32,24,$kind$,$x0$,$y0$,$x1$,$y1$", "\n")), Known{}, "12 0 [images] [cat dog]"},
		"wheat":            {set().images("train/#.jpg", "test/t#.jpg").text("train.csv", "image_id,width,height,bbox,source\n"+joined(`$n$,32,24,"[$x0$, $y0$, 8, 8]",usask`, "\n")), Known{}, "12 0 [images] [region]"},
		"fractions":        {set().images("images/#.jpg").each("images/none.png", black).text("b.csv", "image;label;cx;cy;w;h\nnone.png;No finding;;;;\n"+joined("$n$.jpg;$kind$;$cx$;$cy$;$w$;$h$", "\n")), Known{}, "13 0 [images] [cat dog]"},
		"named columns":    {set().images("images/#.jpg").text("b.csv", "Bild,Art,a,b,c,d\n"+joined("$n$.jpg,$kind$,$x0$,$y0$,8,8", "\n")), flags(survey.Annotations{Columns: []string{"image=Bild", "kind=Art", "x=a", "y=b", "width=c", "height=d"}}), "12 0 [images] [cat dog]"},
		"a named folder":   {set().images("photos/#.png", "drawn/#.png"), flags(survey.Annotations{Places: []string{"drawn"}, Kinds: []string{"polyp"}}), "12 0 [images] [polyp]"},
		"a typed path":     {set().images("set/photos/#.png", "set/drawn/#.png"), flags(survey.Annotations{Places: []string{"./set/drawn/"}}), "12 0 [images] [region]"},
		"named patterns":   {set().images("images/#_training.png", "manual/#_manual1.png"), flags(survey.Annotations{Places: []string{"images/NAME_*=manual/NAME_manual1"}}), "12 0 [images] [region]"},
	} {
		t.Run(name, func(t *testing.T) {
			found, o := surveyAndOpen(t, tree(t, c.files), c.known)
			kinds := found.Annotations.Kinds
			if got := fmt.Sprint(o.Len(), found.TestImages, found.Classes, kinds); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			for i := range o.Len() {
				a, label := o.Annotation(i), uint8(1)
				if white := bounds(o.Image(i), 32, func(v uint8) bool { return v > 127 }); len(kinds) == 2 {
					label += uint8(white.Min.X / 8 % 2)
				}
				if !slices.EqualFunc(o.Image(i), a.Mask, func(v, got uint8) bool { return got == v/128*label }) {
					t.Fatalf("%s has %v", o.Path(i), a.Objects)
				}
			}
		})
	}
}

func TestWrongAnnotationsNameTheirRemedy(t *testing.T) {
	t.Parallel()
	other := testfiles.PNG(t, spot(16, 24, rectangleOf(0), 255))
	for want, change := range map[string]func(collection) Source{
		"3.png in DIR has no annotation (there is no masks/3.*): add it or": func(c collection) Source {
			delete(c.files, "masks/3.png")
			return annotated("", "masks", "masks/NAME", false, "255")
		},
		"has 32 x 24 pixels, and its annotation in masks/3.png is for 16 x 24: bring them to one size": func(c collection) Source {
			c.files["masks/3.png"] = other
			return annotated("", "masks", "masks/NAME", false, "255")
		},
		"masks/3.png, which is truncated": func(c collection) Source {
			c.files["masks/3.png"] = other[:60]
			return annotated("", "masks", "masks/NAME", false, "255")
		},
		"labels/3.txt has an object outside them": func(c collection) Source {
			c.text("labels/3.txt", "0 0.9 0.5 0.5 0.2")
			return annotated("", "yolo", "labels/NAME", true, "0")
		},
		"more than 1000 objects: cut": func(c collection) Source {
			c.text("labels/3.txt", strings.Repeat("0 0.5 0.5 0.2 0.2\n", regions.MaxObjects+1))
			return annotated("", "yolo", "labels/NAME", true, "0")
		},
		"more than 100000 vertices: simplify": func(c collection) Source {
			c.text("labels/3.txt", "0"+strings.Repeat(" 0 1", 100_001))
			return annotated("", "yolo", "labels/NAME", false, "0")
		},
	} {
		c := collection{t, map[string][]byte{}}.images("images/#.png", "masks/#.png").texts("labels/#.txt", yoloBox)
		s := change(c)
		s.Folder = tree(t, c.files)
		if _, err := s.Open(Train); err == nil || !strings.Contains(strings.ReplaceAll(err.Error(), s.Folder, "DIR"), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		s.LeaveOut = true
		if o, err := s.Open(Train); err != nil || o.Len() != 11 {
			t.Errorf("%s: left out: %v", want, err)
		}
	}
}

func TestMasksOfAnotherSizeStopInit(t *testing.T) {
	t.Parallel()
	c := collection{t, map[string][]byte{}}.images("images/#.png").each("masks/#.png", func(n int) []byte { return testfiles.PNG(t, spot(32+n, 24, rectangleOf(0), 255)) })
	if found, err := Survey(tree(t, c.files)); err != nil || !strings.Contains(fmt.Sprint(found.Annotations.Questions), "bring them to one size") {
		t.Errorf("%v, %+v", err, found)
	}
}

// TestAMaskIsItsImagesAlone: another image's mask changes nothing but the fingerprints, and the images stay the same ones.
func TestAMaskIsItsImagesAlone(t *testing.T) {
	t.Parallel()
	key, c := []byte("key"), collection{t, map[string][]byte{}}.images("images/#.png", "masks/#.png")
	open := func(changes map[string][]byte) *Opened {
		files := maps.Clone(c.files)
		maps.Copy(files, changes)
		o, err := annotated(tree(t, files), "masks", "masks/NAME", false, "128..255").Open(Train)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	units, before := EachImage(12), open(nil)
	after := open(map[string][]byte{"masks/9.png": testfiles.PNG(t, spot(32, 24, rectangleOf(2), 200)), "masks/1_2.png": c.files["masks/5.png"]})
	for i := range 12 {
		if same := bytes.Equal(before.Annotation(i).Mask, after.Annotation(i).Mask); same == (before.Names[i] == "9.png") {
			t.Errorf("%s: the same mask: %v", before.Names[i], same)
		}
	}
	if Fingerprint(key, before, units) == Fingerprint(key, after, units) || Sequence(key, before, units) == Sequence(key, after, units) {
		t.Error("a changed mask is not noticed")
	}
	if Fingerprint(key, before, units) != Fingerprint(key, open(nil), units) || !slices.Equal(tagsOf(t, key, before), tagsOf(t, key, before.Memory)) {
		t.Error("the same files are not recognised")
	}
	twins := open(map[string][]byte{"images/more/3.png": c.files["images/4.png"]})
	if err := (Grouping{}).CheckNeighbours(twins, EachImage(13)); err == nil || !strings.Contains(err.Error(), "take the same annotation, masks/3.png") {
		t.Errorf("two units share a mask: %v", err)
	}
}

// TestCachedImagesKeepTheirAnnotations: the cache tells of the size and the orientation that an image had.
func TestCachedImagesKeepTheirAnnotations(t *testing.T) {
	t.Parallel()
	stored := spot(32, 24, rectangleOf(1), 255)
	s := annotated(tree(t, map[string][]byte{"images/a.jpg": withEXIF(testfiles.JPEG(t, stored), binary.BigEndian, 6), "masks/a.png": testfiles.PNG(t, stored)}), "masks", "masks/NAME", false, "255")
	s.Transform.Resize, s.Kept = [2]int{16, 12}, Kept{Folder: t.TempDir(), Room: func(string) (uint64, error) { return 1 << 50, nil }}
	settle()
	for range 2 {
		o, err := s.Open(Train)
		if err != nil || !slices.EqualFunc(o.Image(0), o.Annotation(0).Mask, func(v, label uint8) bool { return label == v/128 }) {
			t.Fatal("another mask, or", err)
		}
		if kept, _ := filepath.Glob(filepath.Join(s.Kept.Folder, "*.images")); len(kept) != 1 {
			t.Fatal("nothing was cached")
		}
	}
}
