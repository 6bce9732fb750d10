using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Migrations;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>Gives a PostgreSQL target's enums the labels of the source's.</summary>
internal static class EnumLabels
{
    /// <summary>
    /// The statements for what the target lacks. A new label cannot be used before it is committed, so they run outside
    /// the transaction of the rows. An enum that the target lacks altogether is created with its table or column.
    /// </summary>
    public static async Task<List<string>> StatementsAsync(
        Database database, Migration migration, CancellationToken cancellation)
    {
        var (dialect, statements) = (database.Dialect, new List<string>());
        foreach (var type in (migration.After?.Labels ?? []).GroupBy(label => label.Type))
        {
            var present = (await database.QueryAsync("SELECT enumlabel FROM pg_enum "
                + $"WHERE enumtypid = to_regtype({dialect.Literal(type.Key)})", cancellation))
                .Select(row => row[0]).ToHashSet();
            if (present.Count == 0)
                continue;
            foreach (var (old, now) in migration.RenamedLabels.Where(label => label.New.Type == type.Key))
            {
                if (present.Contains(now.Text) || !present.Remove(old.Text))
                    continue;
                present.Add(now.Text);
                statements.Add(
                    $"ALTER TYPE {type.Key} RENAME VALUE {dialect.Literal(old.Text)} TO {dialect.Literal(now.Text)}");
            }
            var labels = type.Select(label => label.Text).ToList();
            foreach (var (index, label) in labels.Index().Where(label => !present.Contains(label.Item)))
                statements.Add($"ALTER TYPE {type.Key} ADD VALUE IF NOT EXISTS {dialect.Literal(label)}"
                    + (labels.Skip(index).FirstOrDefault(present.Contains) is { } next
                        ? $" BEFORE {dialect.Literal(next)}" : ""));
        }
        return statements;
    }
}
