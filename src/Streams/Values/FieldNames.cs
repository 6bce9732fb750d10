namespace Millrace.Streams.Values;

/// <summary>Matches the fields of records with columns: by the exact name, and otherwise regardless of case.</summary>
internal static class FieldNames
{
    /// <summary>Returns -1 if there is no such field.</summary>
    /// <param name="declared">The names of all columns, each of which keeps the field that has its exact name.</param>
    /// <exception cref="SqlException">Several fields differ from the name only in case.</exception>
    public static int IndexOf(IReadOnlyList<string> fields, string name, IEnumerable<string>? declared = null)
    {
        // Of two members with one name the last counts, as in jsonb.
        for (var i = fields.Count - 1; i >= 0; i--)
        {
            if (fields[i] == name)
                return i;
        }
        var found = -1;
        for (var i = 0; i < fields.Count; i++)
        {
            if (!fields[i].Equals(name, StringComparison.OrdinalIgnoreCase) || declared?.Contains(fields[i]) == true)
                continue;
            if (found >= 0 && fields[found] != fields[i])
                throw new SqlException(SqlState.AmbiguousColumn,
                    $"\"{name}\" matches the fields \"{fields[found]}\" and \"{fields[i]}\"; name one in quotes");
            found = i;
        }
        return found;
    }
}
