using System.Text.Json;
using Millrace.Connect.Postgres.Migrations;
using Millrace.Connect.Postgres.Tables;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect;

public sealed class MigrationMatchingTests
{
    /// <summary>Tables are lists of names, in which the place is the attnum and a dash is a dropped column.</summary>
    [Theory]
    [InlineData("id a b", "id x b", "id y b", "1 2 3")] // renamed twice
    [InlineData("id a b", "id b a", "id c d", "1 2 3")] // swapped
    [InlineData("id a b", "id b c", "id - b d", "1 3 4")] // dropped, and another added
    [InlineData("id a b", "id a b c", "id - b -", "1 2 3 4")] // dropped only later
    [InlineData("id a b", "id b a", "id - b z", "1 3 4")] // added again under its name
    [InlineData("id a b", "id b c", null, "1 3 4")]
    [InlineData(null, "id b", "id - b c", "1 3")]
    public void A_message_gets_the_numbers_that_its_columns_had(
        string? earlier, string sent, string? later, string numbers) => Assert.Equal(numbers, string.Join(' ',
        ColumnNumbers.Of([.. sent.Split(' ').Select(name => new RelationColumn(name, 23, -1, InIdentity: false))],
            TableOf(earlier), TableOf(later))));

    [Theory]
    [InlineData("integer", "bigint", true)]
    [InlineData("int(11)", "int", true)]
    [InlineData("int unsigned", "bigint", true)]
    [InlineData("int", "bigint unsigned", false)]
    [InlineData("bigint", "integer", false)]
    [InlineData("character varying(5)", "text", true)]
    [InlineData("varchar(5)", "varchar(4)", false)]
    [InlineData("text", "varchar(400)", false)]
    [InlineData("numeric(8,2)", "numeric(9,2)", true)]
    [InlineData("numeric(8,2)", "numeric(8,1)", false)]
    [InlineData("enum('a')", "enum('a','b')", true)]
    [InlineData("enum('a')", "enum('A','b')", false)]
    [InlineData("integer[]", "bigint[]", false)]
    [InlineData("date", "timestamp without time zone", false)]
    public void Only_a_wider_type_keeps_values(string before, string after, bool keeps) =>
        Assert.Equal(keeps, ColumnTypes.KeepsValues(before, after));

    [Fact]
    public void Catalog_rows_are_stored_beside_a_definition_and_are_not_published()
    {
        const string Table = """{"schema":"s","name":"t","columns":[{"id":2,"name":"a","type":"text"}],"key":[]}""";
        const string Rows = """[{"number":2,"type_oid":25,"typ_mod":-1,"stamp":700}]""";
        const string Stored = $$"""[{"oid":1,"state":{{Table}},"columns":{{Rows}},"last_number":2}]""";
        var tables = JsonSerializer.Deserialize(Stored, TrackedJson.Default.TrackedTableArray)!;

        Assert.Equal(new CatalogRow(25, -1) { Stamp = 700 }, tables[0].State.Remembered().Columns[0].Catalog);
        Assert.Equal(Stored, JsonSerializer.Serialize(tables, TrackedJson.Default.TrackedTableArray));
        Assert.Equal($$"""{"product":"p","after":{{Table}}}""", new Migration("p", null, tables[0].State).ToJson());
    }

    private static TrackedTable? TableOf(string? names)
    {
        if (names?.Split(' ') is not { } all)
            return null;
        var columns = all.Select((name, at) => new ColumnDefinition(at + 1, name, "integer") { Catalog = new(23, -1) })
            .Where(it => it.Name != "-");
        return new TrackedTable(1, new TableDefinition("public", "t", [.. columns], [])) { LastNumber = all.Length };
    }
}
