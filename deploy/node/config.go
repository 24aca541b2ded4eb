package node

import "dms/deploy/config"

// Aliases of the configuration types, which package config documents.
type (
	Config            = config.Config
	APIListener       = config.APIListener
	AdminListener     = config.AdminListener
	ClusterOptions    = config.ClusterOptions
	Peer              = config.Peer
	DiskOptions       = config.DiskOptions
	ScrubOptions      = config.ScrubOptions
	TenantOptions     = config.TenantOptions
	TenantLimits      = config.TenantLimits
	RequestLimits     = config.RequestLimits
	AuditOptions      = config.AuditOptions
	ShutdownOptions   = config.ShutdownOptions
	LogOptions        = config.LogOptions
	ConsoleOptions    = config.ConsoleOptions
	MonitoringOptions = config.MonitoringOptions
	IdentityProvider  = config.IdentityProvider
	ClaimExpressions  = config.ClaimExpressions
	ClaimRule         = config.ClaimRule
	ConsoleClient     = config.ConsoleClient
	CLIClient         = config.CLIClient
	AccessKey         = config.AccessKey
	Bytes             = config.Bytes
)

// Default returns the default configuration. Settings without a default are left empty.
func Default() Config { return config.Default() }

// Load reads and validates a configuration file.
func Load(path string) (Config, error) { return config.Load(path) }

// ParseBytes reads a size such as "20GiB".
func ParseBytes(s string) (Bytes, error) { return config.ParseBytes(s) }
