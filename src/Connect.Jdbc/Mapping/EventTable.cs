using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>
/// A table with the types that the sink gives to the fields of its change events. Only its key is NOT NULL, and it has
/// no defaults, because SQL Server and Redshift could not follow a migration of such a column.
/// </summary>
/// <param name="row">The schema of the events' rows.</param>
internal sealed class EventTable(Database database, TableName name, Schema row, IReadOnlyList<string> key)
{
    private readonly ValueText _text = new(database.Dialect, database.Settings.Zone, database.Settings.AllowedLosses);

    public string Create() => database.Dialect.CreateTable(
        name, [.. row.Fields!.Select(field => (ColumnOf(field.Name), FieldOf(field.Name)))], _text);

    public string AddColumn(string field) => database.Dialect.AddColumn(name, ColumnOf(field), FieldOf(field), _text);

    public bool Has(string field) => row.IndexOf(field) >= 0;

    public DataType TypeOf(string field) =>
        database.Dialect.Parse(database.Dialect.TypeOf(FieldOf(field)).Split(" COLLATE ")[0]);

    public string ColumnOf(string field) => database.Folded(field);

    private RecordField FieldOf(string field)
    {
        var schema = row.Fields![row.IndexOf(field)].Schema with { Optional = true, Default = null };
        return new RecordField(field, schema, _ => default) { IsKey = key.Contains(field) };
    }
}
