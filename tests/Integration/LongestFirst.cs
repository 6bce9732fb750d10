using System.Globalization;
using Millrace.Integration;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(LongestFirst))]

namespace Millrace.Integration;

/// <summary>The tests of a class run in sequence, so a long class that starts last would leave the cores idle.
/// </summary>
internal sealed class LongestFirst : ITestCollectionOrderer
{
    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection
    {
        var secondsByClass = File.ReadLines(Checkout.File("tests", "cpu-seconds.txt"))
            .Where(line => !line.StartsWith('#'))
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .ToLookup(
                fields => "Millrace." + Path.GetFileNameWithoutExtension(fields[1]),
                fields => double.Parse(fields[0], CultureInfo.InvariantCulture));
        return [.. testCollections.OrderByDescending(Seconds)];

        // A declared collection has several classes. The display name of any other has the name of its one class.
        double Seconds(T collection) => collection.TestCollectionClassName is not null
            ? double.MaxValue
            : collection.TestCollectionDisplayName.Split(' ').SelectMany(word => secondsByClass[word]).Sum();
    }
}
