using System.Text.RegularExpressions;

namespace Millrace.Base;

/// <summary>
/// Compiles regular expressions for the engine that matches in linear time. That engine reads its size limit from a
/// process-wide setting, so expressions are compiled one at a time, and only here.
/// </summary>
public static class LinearRegex
{
    private const string Limit = "REGEX_NONBACKTRACKING_MAX_AUTOMATA_SIZE";

    private static readonly Lock Compiler = new();

    /// <param name="maxNodes">The most nodes of the automaton; null for the engine's default.</param>
    /// <exception cref="NotSupportedException">The expression needs backtracking, or is too large.</exception>
    public static Regex Compile(string pattern, RegexOptions options, TimeSpan? timeout = null, int? maxNodes = null)
    {
        lock (Compiler)
        {
            var before = AppContext.GetData(Limit);
            AppContext.SetData(Limit, maxNodes);
            try
            {
                return new Regex(
                    pattern, options | RegexOptions.NonBacktracking, timeout ?? Regex.InfiniteMatchTimeout);
            }
            finally
            {
                AppContext.SetData(Limit, before);
            }
        }
    }
}
