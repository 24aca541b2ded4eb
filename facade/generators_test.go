package facade_test

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// eachObject visits every mapping of openapi.yaml.
func eachObject(t *testing.T, visit func(path string, object map[string]any)) {
	text, err := os.ReadFile("openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var document any
	if err := yaml.Unmarshal(text, &document); err != nil {
		t.Fatal(err)
	}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			visit(path, v)
			for name, child := range v {
				walk(path+"/"+name, child)
			}
		case []any:
			for i, child := range v {
				walk(fmt.Sprint(path, "/", i), child)
			}
		}
	}
	walk("#", document)
}

// Generated clients hold an integer without a format in 32 bits, which is too few for times, sizes and sequence numbers.
func TestUnboundedIntegersAreDescribedAsInt64(t *testing.T) {
	integers := 0
	eachObject(t, func(path string, schema map[string]any) {
		if kind := fmt.Sprint(schema["type"]); kind != "integer" && !strings.HasPrefix(kind, "[integer") {
			return
		}
		integers++
		maximum, bounded := schema["maximum"].(int)
		small := bounded && maximum <= math.MaxInt32 || schema["const"] != nil || schema["enum"] != nil
		if !small && schema["format"] != "int64" {
			t.Errorf("%s needs format: int64, or a maximum that fits in 32 bits", path)
		}
	})
	if integers == 0 {
		t.Error("no integer was found")
	}
}

// Generators turn return_id and returnId into one identifier, and their code then does not compile.
func TestPropertyNamesDifferByMoreThanSpelling(t *testing.T) {
	eachObject(t, func(path string, schema map[string]any) {
		properties, _ := schema["properties"].(map[string]any)
		seen := make(map[string]string)
		for name := range properties {
			identifier := strings.ToLower(strings.NewReplacer("_", "", "-", "", ".", "").Replace(name))
			if other, ok := seen[identifier]; ok {
				t.Errorf("%s has %s and %s: describe the alias in patternProperties", path, name, other)
			}
			seen[identifier] = name
		}
	})
}

// A generated client has a class for a value of several types, and cannot assign a default to it.
func TestValuesOfSeveralTypesHaveNoDefault(t *testing.T) {
	eachObject(t, func(path string, schema map[string]any) {
		types, _ := schema["type"].([]any)
		if len(slices.DeleteFunc(types, func(kind any) bool { return kind == "null" })) > 1 && schema["default"] != nil {
			t.Errorf("%s must state its default in its description", path)
		}
	})
}

// A generated client has one base URL.
func TestAllOperationsHaveOneServer(t *testing.T) {
	eachObject(t, func(path string, object map[string]any) {
		if servers, ok := object["servers"].([]any); ok && (path != "#" || len(servers) != 1) {
			t.Errorf("%s has its own servers: write the full path, and name other prefixes in x-also-under", path)
		}
	})
}
