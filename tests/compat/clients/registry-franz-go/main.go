// franz-go's client of the schema registry, which Redpanda's tools use, too. It has no serializers of its own.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime/debug"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func same(what string, expected, found any) {
	if !reflect.DeepEqual(expected, found) {
		panic(fmt.Sprintf("%s: expected %v, found %v", what, expected, found))
	}
}

func refused(what string, expected *sr.Error, err error) {
	var answer *sr.ResponseError
	if !errors.As(err, &answer) || answer.ErrorCode != expected.Code {
		panic(fmt.Sprintf("%s: expected %v, found %v", what, expected, err))
	}
}

func node(number int) *sr.Client {
	return must(sr.NewClient(sr.URLs(strings.Split(os.Getenv("REGISTRY"), ",")[number])))
}

func named(suffix string) string { return os.Getenv("PREFIX") + "-" + suffix }

func record(name, fieldType string) sr.Schema {
	return sr.Schema{Schema: fmt.Sprintf(`{"name":"%s","type":"record","fields":[{"name":"f","type":"%s"}]}`, name, fieldType)}
}

func versionsAndReferences(ctx context.Context) {
	part, whole := named("part"), named("whole/value")
	first := must(node(0).CreateSchema(ctx, part, record("Part", "int")))
	user := record("Whole", "Part")
	user.References = []sr.SchemaReference{{Name: "Part", Subject: part, Version: 1}}
	second := must(node(1).CreateSchema(ctx, whole, user))
	same("the references", user.References, must(node(2).SchemaByID(ctx, second.ID)).References)
	same("the lookup", first.ID, must(node(2).LookupSchema(ctx, part, record("Part", "int"))).ID)
	same("the bare text", first.Schema.Schema, must(node(2).SchemaTextByVersion(ctx, part, -1)))
	same("the referrers", whole, must(node(2).SchemaReferences(ctx, part, 1))[0].Subject)
	verdict := must(node(0).CheckCompatibility(sr.WithParams(ctx, sr.Verbose), part, -1, record("Part", "string")))
	same("a string after an int, and whether there is a reason", []bool{false, true}, []bool{verdict.Is, len(verdict.Messages) > 0})
	same("a new level", nil, node(0).SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, part)[0].Err)
	same("the level", sr.CompatNone, node(1).Compatibility(ctx, part)[0].Level)
	same("the version under it", 2, must(node(1).CreateSchema(ctx, part, record("Part", "string"))).Version)
	same("the level that is removed", sr.CompatNone, node(2).ResetCompatibility(ctx, part)[0].Level)
	refused("deleting what is referred to", sr.ErrReferenceExists, node(0).DeleteSchema(ctx, part, 1, sr.SoftDelete))
	for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
		same("the deleted versions", []int{1}, must(node(0).DeleteSubject(ctx, whole, how)))
	}
	_, err := node(1).SchemaByID(ctx, second.ID)
	refused("an id that is deleted for good", sr.ErrSchemaNotFound, err)
}

func importIntoContext(ctx context.Context) {
	subject := ":." + named("imported") + ":orders"
	same("the mode IMPORT", nil, node(0).SetMode(ctx, sr.ModeImport, subject)[0].Err)
	imported := must(node(1).CreateSchemaWithIDAndVersion(ctx, subject, record("Imported", "int"), 700, 7))
	same("the imported id and version", []int{700, 7}, []int{imported.ID, imported.Version})
	same("the end of the mode", nil, node(2).ResetMode(ctx, subject)[0].Err)
	next := must(node(0).CreateSchema(ctx, subject, record("Imported", "long")))
	same("the next id and version", []int{701, 8}, []int{next.ID, next.Version})
}

func printVersion() {
	build, _ := debug.ReadBuildInfo()
	fmt.Println("franz-go/pkg/sr", strings.TrimPrefix(build.Deps[0].Version, "v"))
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == "version" {
		printVersion()
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	defer func() {
		if reason := recover(); reason != nil {
			fmt.Println("not ok - registry-admin:", strings.Join(strings.Fields(fmt.Sprint(reason)), " "))
			os.Exit(1)
		}
	}()
	versionsAndReferences(ctx)
	importIntoContext(ctx)
	fmt.Println("ok - registry-admin")
}
