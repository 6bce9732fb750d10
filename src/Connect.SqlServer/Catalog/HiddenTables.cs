using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>
/// Tables with CDC on which the user has no permission. The catalog shows their capture instances, but not their names.
/// </summary>
internal static class HiddenTables
{
    private const string Name = "select_privilege";

    /// <summary>The finding's object is the database, because the tables have no known names.</summary>
    public static bool IsOf(Finding finding, DatabaseCatalog catalog) =>
        finding.Name == Name && finding.Table == catalog.Name;

    /// <summary>A hint, because the tables may be ones that the connector is not meant to capture.</summary>
    public static IEnumerable<Finding> Findings(DatabaseCatalog catalog)
    {
        if (catalog.HiddenInstances.Count > 0)
            yield return new(Name, $"in {catalog.Name}, the user may not read the tables of the capture instances "
                + $"{NameList.Of(catalog.HiddenInstances)}, so they are not captured",
                "grant SELECT on those that you need. A member of db_owner gets their names with: "
                + $"USE {TSql.Name(catalog.Name)}; EXEC sys.sp_cdc_help_change_data_capture;")
            { Severity = Severity.Hint, Table = catalog.Name };
    }

    /// <summary>Stops the connector before its position passes the changes of a table that has become hidden.</summary>
    /// <param name="context">The connector.</param>
    /// <param name="catalog">The database.</param>
    /// <param name="gone">The full names of captured tables that the catalog no longer shows.</param>
    /// <param name="cancellation">Cancels the queries.</param>
    /// <exception cref="ConnectorException">One of them still exists, and is not excluded.</exception>
    public static async Task ThrowIfAmongAsync(
        SourceContext context, DatabaseCatalog catalog, IEnumerable<string> gone, CancellationToken cancellation)
    {
        if (catalog.HiddenInstances.Count == 0)
            return;
        foreach (var table in gone.SelectMany(name => TablesNamed(catalog.Name, name)))
        {
            if (!context.Tables.Includes(table) || !await catalog.IsForbiddenAsync(table, cancellation))
                continue;
            var user = (await catalog.StateAsync(cancellation)).User;
            throw new ConnectorException($"user {user} may no longer read the captured table {table.FullName}",
                $"exclude it, or: USE {TSql.Name(catalog.Name)}; GRANT SELECT ON "
                + $"{TSql.Name(table.Schema, table.Name)} TO {TSql.Name(user)};");
        }
    }

    /// <summary>Any dot may be the one between the schema and the table.</summary>
    private static IEnumerable<SourceTable> TablesNamed(string database, string fullName)
    {
        var name = fullName[(database.Length + 1)..];
        return Enumerable.Range(1, name.Length - 2).Where(at => name[at] == '.')
            .Select(dot => new SourceTable(name[..dot], name[(dot + 1)..]) { Database = database });
    }
}
