using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Objects;

internal static class Statistics
{
    /// <summary>Gives the planner its statistics of a table. A refusal only leaves them to the server.</summary>
    public static Task AnalyzeAsync(Database database, TableName table, CancellationToken cancellation) =>
        database.Settings.Url.Product switch
        {
            Product.Postgres => database.TryAsync($"ANALYZE {database.Dialect.Quote(table)}", cancellation),
            Product.MySql => database.TryAsync($"ANALYZE LOCAL TABLE {database.Dialect.Quote(table)}", cancellation),
            _ => Task.CompletedTask,
        };
}
