package claims

import (
	"cmp"
	"errors"
	"fmt"

	"dms/tenancy"

	"cel.dev/cel-go/cel"
)

// Expressions interpret a token's claims, which are in the variable claims. An empty one means its default. See newEnv for functions.
type Expressions struct {
	// Subject is the caller's name, which never changes: a text of 1 to 255 bytes.
	Subject string
	// Name is shown to users: a text of 0 to 255 bytes.
	Name string
	// Projects are the caller's projects, as a list or as a map:
	//
	//	[{"id": "<project>", "name": "<for people>", "roles": ["manager"]}, "<project>"]
	//	{"<project>": ["manager"]}
	//
	// A project that occurs twice has the roles of both.
	Projects string
	// Roles is a list of roles, for projects that have no roles in Projects.
	Roles string
	// Rules reject genuine tokens that the operator does not want.
	Rules []Rule
	// AccessToken is a condition that is true for access tokens and false for ID tokens. It has no default.
	AccessToken string
}

// Rule is a condition on the claims. A token is rejected if the condition is not true.
type Rule struct {
	Expression string
	Message    string // for the log
}

// Default returns the expressions that stand for empty ones. The claim dms_projects has the projects and roles.
func Default() Expressions {
	return Expressions{
		Subject:  `claims.sub`,
		Name:     `claims.?name.orValue("") != "" ? claims.name : claims.?preferred_username.orValue("")`,
		Projects: `claims.?dms_projects.orValue([])`,
		Roles:    `[]`,
	}
}

const maxRules = 64

// Mapping has the compiled expressions. It is safe for concurrent use.
type Mapping struct {
	subject, name, projects, roles *expression
	rules                          []rule
	accessToken                    *expression // nil if not set
}

type rule struct {
	*expression
	message string
}

// Compile compiles all expressions and checks the types of their results. The error names each mistake with its line and column.
func Compile(e Expressions) (*Mapping, error) {
	if len(e.Rules) > maxRules {
		return nil, fmt.Errorf("rules: there are %d, more than %d", len(e.Rules), maxRules)
	}
	env, err := newEnv()
	if err != nil {
		return nil, fmt.Errorf("expressions: %w", err)
	}
	var errs []error
	compile := func(field, text, fallback string, yields func(*cel.Type) string) *expression {
		text = cmp.Or(text, fallback)
		x, err := compile(env, field, text, yields)
		errs = append(errs, err)
		return x
	}
	d := Default()
	m := &Mapping{
		subject:  compile("subject", e.Subject, d.Subject, isText),
		name:     compile("name", e.Name, d.Name, isText),
		projects: compile("projects", e.Projects, d.Projects, isProjects),
		roles:    compile("roles", e.Roles, d.Roles, isTexts),
	}
	if e.AccessToken != "" {
		m.accessToken = compile("access_token", e.AccessToken, "", isBool)
	}
	for i, r := range e.Rules {
		field := fmt.Sprintf("rules[%d]", i)
		if r.Expression == "" {
			errs = append(errs, fmt.Errorf("%s: no expression", field))
			continue
		}
		r.Message = cmp.Or(r.Message, r.Expression)
		m.rules = append(m.rules, rule{compile(field, r.Expression, "", isBool), r.Message})
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return m, nil
}

// The functions below return "" for a valid result type, or else the required type. They accept the dynamic type, because a claim's type is
// unknown without a token; the value is checked at evaluation.

func isText(t *cel.Type) string {
	if dynamic(t) || t.Kind() == cel.StringKind {
		return ""
	}
	return "string"
}

func isTexts(t *cel.Type) string {
	if dynamic(t) || t.Kind() == cel.ListKind && isText(t.Parameters()[0]) == "" {
		return ""
	}
	return "list(string)"
}

// isBool does not accept the dynamic type: a rule that is not always a condition is a mistake.
func isBool(t *cel.Type) string {
	if t.Kind() == cel.BoolKind {
		return ""
	}
	return "bool"
}

func isProjects(t *cel.Type) string {
	switch {
	case dynamic(t):
		return ""
	case t.Kind() == cel.ListKind:
		of := t.Parameters()[0]
		if isText(of) == "" || of.Kind() == cel.MapKind && isText(of.Parameters()[0]) == "" {
			return ""
		}
	case t.Kind() == cel.MapKind:
		if isText(t.Parameters()[0]) == "" && isTexts(t.Parameters()[1]) == "" {
			return ""
		}
	}
	return "list(string), list(map(string, dyn)) or map(string, list(string))"
}

// dynamic also accepts the type of an empty list's elements.
func dynamic(t *cel.Type) bool {
	return t.Kind() == cel.DynKind || t.Kind() == cel.AnyKind || t.Kind() == cel.TypeParamKind
}

// evaluationError is the failure of an expression. Its detail is CEL's message, which can quote claims and must not be logged.
type evaluationError struct{ text, detail string }

func (e evaluationError) Error() string { return e.text }

// Describe returns the text of an error of this package, with details that can quote claims.
func Describe(err error) string {
	if e, ok := errors.AsType[evaluationError](err); ok {
		return err.Error() + " (" + e.detail + ")"
	}
	return err.Error()
}

type RuleResult struct {
	Name       string // such as "rules[0]"
	Expression string
	Err        error // nil if the rule is true
}

// Explain evaluates every rule, and maps the claims even if one fails. It is for diagnosis only; use Identity to authenticate.
func (m *Mapping) Explain(payload []byte) ([]RuleResult, tenancy.Identity, error) {
	claims, err := parse(payload)
	if err != nil {
		return nil, tenancy.Identity{}, err
	}
	results := make([]RuleResult, len(m.rules))
	for i, r := range m.rules {
		results[i] = RuleResult{r.field, r.ast.Source().Content(), r.check(claims)}
	}
	id, err := m.identity(claims)
	return results, id, err
}
