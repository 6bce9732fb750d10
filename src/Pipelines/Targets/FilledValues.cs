using System.Text;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Targets;

/// <summary>Reads the constants that a migration gives a table's old rows. Pure.</summary>
internal static class FilledValues
{
    /// <summary>Returns a row of only the filled columns; null if the events lack one or a value is unknown.</summary>
    /// <param name="row">The schema of the rows after the migration.</param>
    public static Struct? Of(Migration migration, Schema row)
    {
        var reader = new JsonRecords(withSchemas: true, replaceNull: false);
        var fields = new List<Field>();
        var values = new List<Value>();
        foreach (var column in migration.Added.Where(it => it.IsFilled))
        {
            if (column.FillJson is null || row.Fields?.FirstOrDefault(it => it.Name == column.Name) is not { } field)
                return null;
            fields.Add(field);
            values.Add(reader.ReadLiteral(field, Encoding.UTF8.GetBytes(column.FillJson)));
        }
        return new Struct(Schema.Struct("filled", null, fields), values);
    }
}
