using Millrace.Integration.Migrations;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>Tables beside a shop's own, whose changes use all that a journal can hold of one product.</summary>
internal interface ISamples
{
    /// <summary>
    /// Texts for the rows of a transaction that spans several records of the journal. Neighbours share no character,
    /// because the journal stores only their difference.
    /// </summary>
    static IEnumerable<string> LongTransaction =>
        Enumerable.Range(0, 200).Select(row => new string((char)('a' + row % 26), 500 + row));

    Task CreateAsync();

    /// <summary>Makes only changes that a target can follow without reading the source.</summary>
    Task ChangeAsync();

    /// <summary>What <see cref="ReadAsync"/> must return after the changes, according to the source.</summary>
    Task<string> ExpectedAsync();

    Task<string> ReadAsync(TestDatabase copy);
}
