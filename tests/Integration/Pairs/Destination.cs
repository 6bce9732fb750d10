using Millrace.Integration.Connect;
using Millrace.Integration.Life;
using Millrace.Integration.Life.Databases;
using Row = System.Collections.Generic.Dictionary<string, string?>;

namespace Millrace.Integration.Pairs;

/// <summary>Where a pipeline writes, read with that product's own client.</summary>
internal interface IDestination
{
    /// <summary>Whether a table without rows is listed.</summary>
    bool HasEmptyTables { get; }

    /// <summary>The command that creates the pipeline, without its rules.</summary>
    string[] CommandFrom(Database source);

    Task<List<string>> TablesAsync();

    Task<List<Row>> RowsAsync(string table);

    /// <summary>All that it stores, as one text.</summary>
    Task<string> DumpAsync();
}

internal sealed class StoreDestination(Store store) : IDestination
{
    public bool HasEmptyTables => store.HasEmptyTables;

    public string[] CommandFrom(Database source) => ["replicate", source.Url, store.Url, "--allow-drops"];

    public Task<List<string>> TablesAsync() => store.TablesAsync();

    public Task<List<Row>> RowsAsync(string table) => store.RowsAsync(new Table(0, table, KeyKind.Number));

    public Task<string> DumpAsync() => store.DumpAsync();
}

/// <summary>A stream's topics, folded as a consumer folds them.</summary>
/// <param name="prefix">What precedes a table's name in its topic.</param>
internal sealed class StreamDestination(string bootstrap, string prefix) : IDestination
{
    public bool HasEmptyTables => true;

    public string[] CommandFrom(Database source) => ["stream", source.Url];

    public Task<List<string>> TablesAsync() => Task.Run(() => Topics().ConvertAll(topic => topic[prefix.Length..]));

    public Task<List<Row>> RowsAsync(string table) => Task.Run(() => FoldedTopics.Migrated(
        FoldedTopics.Read(bootstrap, [prefix + table], hasEvents: true)[prefix + table], prefix + table,
        TopicReader.Read(bootstrap, [$"{prefix.Split('.')[0]}.migrations"])));

    public Task<string> DumpAsync() =>
        Task.Run(() => string.Join('\n', TopicReader.Read(bootstrap, Topics()).Select(record => record.AllText)));

    private List<string> Topics() =>
        TopicReader.Topics(bootstrap, topic => topic.StartsWith(prefix, StringComparison.Ordinal));
}
