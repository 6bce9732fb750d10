using Millrace.Connect.Jdbc.Values;

namespace Millrace.Connect.Jdbc.Postgres;

/// <summary>What PostgreSQL supplies to a pipeline's migrations and copies.</summary>
internal sealed partial class PostgresDatabase
{
    public override bool TakesDefinitions => true;

    public override bool BisectsInserts => true;

    public override string SwitchSettings => $"{TextSettings.ForReading}; SET LOCAL jit = off";

    public override string AnalyzeStatement(string stage, IReadOnlyList<Column> key) =>
        $"ANALYZE {stage} ({Dialect.Quote(key)})";
}
