using System.Text;
using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Connect.Jdbc;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Protocol;
using Millrace.Protocol.Records;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Sinks;

public sealed class ReusedBuffersTests
{
    private const string Nested = """{"after":{"id":1,"tags":["a"],"n":0.5},"source":{"table":"t"},"op":"c"}""";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ARecordAllocatesNothingForItsFields(bool withSchemas)
    {
        var narrow = BytesPerRecord(withSchemas, groups: 1);
        Assert.InRange(narrow, 1, 600);
        Assert.InRange(BytesPerRecord(withSchemas, groups: 20), 1, narrow + 8);
    }

    [Fact]
    public void ACopyOfAShortFieldDoesNotKeepItsLargeRecord()
    {
        var record = Value.OfJson($$"""{"table":"orders","body":"{{new string('b', 100_000)}}"}""");
        var copy = record.Entries[0].Value.Copy();

        Assert.Equal("orders", copy.Text);
        Assert.True(System.Runtime.InteropServices.MemoryMarshal.TryGetArray(copy.Utf8, out var bytes));
        Assert.Equal("orders".Length, bytes.Array?.Length);
    }

    [Fact]
    public void NothingOfAReleasedRecordCanBeRead()
    {
        var pipeline = Pipeline();
        var items = Convert(pipeline, Fetch(Event(1), Event(2), Event(3)));
        var record = items[^1].Record!;
        var name = record.Row!["name"];
        var memory = name.Utf8;

        Release(items[..^1]);
        Assert.Equal("row 3", name.Text);
        Release(items[^1..]);
        Convert(pipeline, Fetch(Event(4), Event(5), Event(6)));

        Assert.Throws<InvariantBrokenException>(() => record.Row!["id"]);
        Assert.Throws<InvariantBrokenException>(() => record.Raw.Value);
        Assert.Throws<InvariantBrokenException>(() => name.Text);
        Assert.Throws<InvariantBrokenException>(() => memory.ToArray());
    }

    [Fact]
    public void ARepeatedSourceBlockIsNotSharedWithAnEarlierBuffer()
    {
        var pipeline = Pipeline();
        var earlier = Convert(pipeline, Fetch(Event(1), Event(2), Event(3)));
        var later = Convert(pipeline, Fetch(Event(4), Event(5)));
        Release(earlier);

        Assert.Equal("t", later[0].Record!.Source!["table"].Text);
        Assert.Same(later[0].Record!.Source, later[1].Record!.Source);
    }

    [Fact]
    public void CopiesAndSourceTablesOutlastTheirBuffer()
    {
        var pipeline = Pipeline();
        var items = Convert(pipeline, Fetch(Nested));
        var copy = items[0].Record!.Copy();
        var table = new SourceTable(items[0].Record!.Source, SourceTable.NameFields);
        Release(items);

        Assert.Equal(Nested, copy.Value.Text);
        Assert.Equal(Nested, Encoding.UTF8.GetString(copy.Raw.Value!));
        Assert.Equal("k", copy.Key.Struct!["id"].Text);
        Assert.Equal("a", copy.Row!["tags"].Items[0].Text);
        Assert.True(table.IsOf(Convert(pipeline, Fetch(Event(1)))[0].Record!.Source));
        Assert.Equal(copy.Source!["table"], table.Source!["table"]);
    }

    [Fact]
    public void RecordsGetArraysOfTheirOwnWhileAllBuffersAreInUse()
    {
        var pipeline = Pipeline();
        List<SinkItem> items = [.. Enumerable.Range(0, BatchBuffers.MaxInUse + 1)
            .SelectMany(id => Convert(pipeline, Fetch(Event(id))))];

        Assert.Equal(BatchBuffers.MaxInUse, items.FindIndex(item => item.Buffer is null));
        Assert.All(items, (item, id) => Assert.Equal($"row {id}", item.Record!.Row!["name"].Text));
        Release(items);
        Assert.NotNull(Convert(pipeline, Fetch(Event(0)))[0].Buffer);
    }

    [Fact]
    public void EmptyBytesDoNotBecomeNull()
    {
        var items = Convert(Pipeline(), Fetch("", null));
        Assert.Empty(items[0].Record!.Raw.Value!);
        Assert.Null(items[1].Record!.Raw.Value);
    }

    [Theory]
    [InlineData("RegexRouter transforms.t.regex=a transforms.t.replacement=b", true)]
    [InlineData("HoistField$Value transforms.t.field=f", false)]
    public void OnlyATransformThatReadsNoValuesAllowsBuffers(string transform, bool hasBuffers)
    {
        var pipeline = Pipeline($"transforms=t transforms.t.type=org.apache.kafka.connect.transforms.{transform}");
        Assert.Equal(hasBuffers, Convert(pipeline, Fetch(Event(1)))[0].Buffer is not null);
    }

    /// <param name="groups">Each has plain text, escaped text, bytes, an integer, a fraction and a boolean.</param>
    private static long BytesPerRecord(bool withSchemas, int groups)
    {
        const int Records = 500;
        (string Type, string Json)[] kinds =
        [
            ("string", "\"a\""), ("string", "\"a\\nb\""), ("bytes", "\"AQ==\""), ("int64", "7"), ("double", "0.5"),
            ("boolean", "true"),
        ];
        var fields = Enumerable.Repeat(kinds, groups).SelectMany(group => group).ToList();
        var row = "{" + string.Join(',', fields.Select((field, i) => $"\"f{i}\":{field.Json}")) + "}";
        var schema = Schema.Struct("row", null, [.. fields.Select((it, i) => new Field($"f{i}", new(it.Type)))]);
        var value = withSchemas ? $$"""{"schema":{{schema}},"payload":{{row}}}""" : row;
        var data = Fetch([.. Enumerable.Repeat(value, Records)]);
        var pipeline = Pipeline(withSchemas: withSchemas);
        var items = new List<SinkItem>(Records);
        var allocated = long.MaxValue;
        for (var round = 0; round < 4; round++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            Release(Convert(pipeline, data, items));
            allocated = Math.Min(allocated, GC.GetAllocatedBytesForCurrentThread() - before);
            Assert.Equal("a\nb", Convert(pipeline, data, items)[^1].Record!.Row!["f1"].Text);
            Release(items);
        }
        return allocated / Records;
    }

    private static string Event(int id) =>
        $$"""{"after":{"id":{{id}},"name":"row {{id}}"},"source":{"table":"t"},"op":"c"}""";

    private static SinkPipeline Pipeline(string more = "", bool withSchemas = false)
    {
        var sink = new JdbcSink(JdbcFlavor.Debezium);
        var config = SinkSetupTests.Validate(sink, $"{SinkSetupTests.Jdbc} {more} key.converter.schemas.enable=false "
            + $"value.converter.schemas.enable={(withSchemas ? "true" : "false")}");
        return new SinkPipeline(config, _ => { }, sink);
    }

    private static FetchedData Fetch(params string?[] values)
    {
        using var batch = new RecordBatchBuilder();
        foreach (var value in values)
            batch.AppendNullable(0, """{"id":"k"}"""u8.ToArray(), value is null ? null : Encoding.UTF8.GetBytes(value));
        return new FetchedData(0, new OffsetRange(0, null), ErrorCode.None, batch.Build().ToArray(), []);
    }

    /// <summary>Makes one chunk of a fetch, as the feed does.</summary>
    private static List<SinkItem> Convert(SinkPipeline pipeline, FetchedData data, List<SinkItem>? items = null)
    {
        (items ??= []).Clear();
        foreach (var record in pipeline.Decode(data).SelectMany(batch => batch))
            items.Add(pipeline.Convert(new("t", 0), record));
        pipeline.Buffers?.EndBuffer();
        return items;
    }

    private static void Release(List<SinkItem> items) => items.ForEach(item => item.Buffer?.Release());
}
