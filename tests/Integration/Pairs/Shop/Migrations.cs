using Millrace.Integration.Life.Databases;
using Millrace.Integration.Pairs.Choices;

namespace Millrace.Integration.Pairs.Shop;

internal enum MigrationKind
{
    AddColumn,
    AddConstant,
    Widen,
    RenameColumn,
    DropColumn,
}

/// <summary>The migrations that every target follows without its user. Each changes all tables.</summary>
internal sealed class Migrations(ShopDatabase shop)
{
    /// <summary>
    /// A collection only gets new fields. A renamed column would be withheld, and a shared table would get it as a
    /// further column.
    /// </summary>
    public static IEnumerable<MigrationKind> KindsFor(Combination combination) => Enum.GetValues<MigrationKind>()
        .Where(kind => kind == MigrationKind.AddColumn || combination.Source != Products.Mongo)
        .Where(kind => kind != MigrationKind.RenameColumn
            || !(combination.WithholdsNewColumns || combination.Has(Rule.SourceName)));

    public async Task MigrateAsync(MigrationKind kind)
    {
        foreach (var table in shop.Tables)
        {
            var clause = Alter(table, kind);
            if (shop.Database is SqlDatabase sql)
                await sql.QueryAsync($"ALTER TABLE {table.Name} {clause}");
        }
        await shop.SampleAsync(isCopied: true);
    }

    /// <summary>Changes the model, and returns the clause that does the same in the source.</summary>
    private string Alter(ShopTable table, MigrationKind kind)
    {
        switch (kind)
        {
            case MigrationKind.AddColumn:
                table.Fields.Add(
                    new("added", ValueKind.Text, "varchar(60)") { Draw = it => EverydayFields.Unique("added", it) });
                return "ADD added varchar(60)";
            case MigrationKind.AddConstant:
                table.Fields.Add(new("filled", ValueKind.Integer, "int") { Draw = random => random.Next(100) });
                return "ADD filled int DEFAULT 7";
            case MigrationKind.Widen:
                return shop.Database is PostgresDatabase ? "ALTER qty TYPE bigint" : "MODIFY qty bigint";
            case MigrationKind.RenameColumn:
                table["remark"].Name = "renamed";
                table.FormerNames.Add("remark");
                return "RENAME COLUMN remark TO renamed";
            default:
                table.Fields.Remove(table["spare"]);
                table.FormerNames.Add("spare");
                return "DROP COLUMN spare";
        }
    }
}
