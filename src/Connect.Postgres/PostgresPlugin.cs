using Millrace.Connect.Cdc.Plugins;

namespace Millrace.Connect.Postgres;

/// <summary>Debezium's PostgreSQL connector, for the worker.</summary>
public sealed class PostgresPlugin() : CapturePlugin(new PostgresKind());
