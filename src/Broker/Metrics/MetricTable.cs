using System.Collections;

namespace Millrace.Broker.Metrics;

/// <summary>The metric definitions for one kind of object. The catalogue is a list of these tables.</summary>
public abstract class MetricTable(string title, string[] labels) : IEnumerable<Metric>
{
    public string Title => title;

    /// <summary>The label names that distinguish a metric's samples; empty if it has only one.</summary>
    public IReadOnlyList<string> Labels => labels;

    public abstract IEnumerator<Metric> GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

/// <summary>A metric table with thread-safe functions that read each metric from a <typeparamref name="T"/>.</summary>
/// <param name="title">The table's heading in the reference.</param>
/// <param name="labels">Names of the labels.</param>
/// <param name="valuesOf">The labels' values, in the same order.</param>
public sealed class MetricTable<T>(string title, string[] labels, Func<T, string[]> valuesOf)
    : MetricTable(title, labels)
{
    private readonly string[] _labels = labels;
    private readonly List<Column> _columns = [];

    /// <summary>Creates a table without labels, for a single object.</summary>
    public MetricTable(string title)
        : this(title, [], _ => [])
    {
    }

    /// <param name="type">Counter or gauge.</param>
    /// <param name="name">See <see cref="Metric"/>.</param>
    /// <param name="help">See <see cref="Metric"/>.</param>
    /// <param name="read">Returns the value, or null if the object has none.</param>
    public void Add(MetricType type, string name, string help, Func<T, double?> read) =>
        _columns.Add(new Column(new Metric(type, name, help), read, null));

    public void Add(string name, string help, Func<T, Histogram> read) =>
        _columns.Add(new Column(new Metric(MetricType.Histogram, name, help), null, read));

    public override IEnumerator<Metric> GetEnumerator() => _columns.Select(column => column.Metric).GetEnumerator();

    /// <summary>Reads all metrics of the table, with one sample per object.</summary>
    public IEnumerable<MetricFamily> Read(IEnumerable<T> things)
    {
        var rows = things.Select(thing => (Labels: new Labels(_labels, valuesOf(thing)), Thing: thing)).ToList();
        return _columns.Select(column => new MetricFamily(column.Metric, Samples(column, rows)));
    }

    private static IEnumerable<Sample> Samples(Column column, List<(Labels Labels, T Thing)> rows)
    {
        foreach (var (labels, thing) in rows)
        {
            if (column.ReadHistogram is { } read)
                yield return new Sample(labels, 0, read(thing));
            else if (column.Read!(thing) is { } value)
                yield return new Sample(labels, value, null);
        }
    }

    private sealed record Column(Metric Metric, Func<T, double?>? Read, Func<T, Histogram>? ReadHistogram);
}
