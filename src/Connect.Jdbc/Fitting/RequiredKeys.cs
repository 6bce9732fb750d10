using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>Finds the new tables that MySQL's sql_require_primary_key would refuse, as on Aiven and DigitalOcean.
/// </summary>
internal static class RequiredKeys
{
    private const string Settings = "SHOW VARIABLES WHERE Value = 'ON' "
        + "AND Variable_name IN ('sql_require_primary_key', 'sql_generate_invisible_primary_key')";

    public static async Task<IReadOnlyList<Finding>> CheckAsync(
        Database database, IEnumerable<WantedTable> tables, CancellationToken cancellation)
    {
        var names = tables.Where(it => it.Definition?.AllParts.Any(part => part.Role == PartRole.PrimaryKey) == false)
            .Select(table => table.FullName).ToList();
        if (names is [] || database.Settings.Url.Product != Product.MySql
            || await database.QueryAsync(Settings, cancellation) is not [["sql_require_primary_key", _]])
            return [];
        return
        [
            new("primary_key_required",
                $"the target has sql_require_primary_key, and these tables have none: {string.Join(", ", names)}",
                "give them a primary key in the source, turn the setting off in the service's configuration, or leave "
                + "them out with --exclude"),
        ];
    }
}
