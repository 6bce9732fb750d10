namespace Millrace.Web.Ui.Parts;

/// <summary>A table's sort column and direction.</summary>
public readonly record struct SortOrder(string Column, bool IsDescending = false)
{
    public IEnumerable<T> Of<T, TKey>(IEnumerable<T> rows, Func<T, TKey> key) =>
        IsDescending ? rows.OrderByDescending(key) : rows.OrderBy(key);

    /// <summary>
    /// Returns the order after a click on a column. A click on the current column reverses it; a numeric column starts
    /// descending.
    /// </summary>
    internal SortOrder Click(string column, bool isNumeric) =>
        new(column, column == Column ? !IsDescending : isNumeric);
}
