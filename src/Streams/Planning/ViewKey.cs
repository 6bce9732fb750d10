namespace Millrace.Streams.Planning;

/// <summary>The key that a view got at its creation. It is stored, so no later release or constraint changes it.
/// </summary>
/// <param name="Columns">The indexes of its columns, in rising order.</param>
/// <param name="IsChecked">Whether only a declaration or a database's constraint says that it is unique.</param>
public sealed record ViewKey(IReadOnlyList<int> Columns, bool IsChecked);
