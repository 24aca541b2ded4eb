package api

import (
	"time"

	"dms/monitor/overview"
	"dms/tenancy"
)

// ServiceHealth lists what needs attention in all projects.
type ServiceHealth struct {
	SampledAt    time.Time        `json:"sampled_at"`
	MissingNodes int              `json:"missing_nodes"`
	Projects     int              `json:"projects"`
	Queues       int              `json:"queues"`
	Total        int              `json:"total"` // including the problems that the list omits
	Problems     []ServiceProblem `json:"problems"`
	Busiest      []Project        `json:"busiest"`
}

// ServiceProblem is a problem with its project.
type ServiceProblem struct {
	ProjectID   tenancy.ProjectID `json:"project_id"`
	ProjectName string            `json:"project_name"`
	overview.Problem
}

// ProjectHealth sums up a project's problems and backlog.
type ProjectHealth struct {
	Health       string `json:"health"`
	Rank         int    `json:"rank,omitempty"` // higher is worse
	Problems     int    `json:"problems"`
	Backlog      int64  `json:"backlog"`
	DeadLetters  int64  `json:"dead_letters"`
	BusiestQueue string `json:"busiest_queue,omitempty"`
}
