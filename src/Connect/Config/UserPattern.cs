using System.Text.RegularExpressions;
using Millrace.Base;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Config;

/// <summary>
/// A regular expression that a user wrote. It matches whole texts, in bounded time. Thread-safe.
/// </summary>
/// <remarks>
/// It starts on the backtracking engine, which is cheap to construct. After one slow match it changes to the linear
/// engine, which gives the same result. Expressions that the linear engine does not support (look-around, back
/// references) get a time limit instead.
/// </remarks>
public sealed class UserPattern
{
    /// <summary>A parsed expression takes far more memory than its text, so a request's size is no bound.</summary>
    public const int MaxPerRequest = 20_000;

    private static readonly TimeSpan SlowMatch = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(250);
    private readonly string _property;
    private readonly string _expression;
    private readonly RegexOptions _options;
    private volatile Regex _regex;

    /// <param name="property">The property that contains the expression, for errors.</param>
    /// <param name="expression">The expression, without anchors.</param>
    /// <param name="isForNames">
    /// Whether it matches a database's names. Then letter case is ignored, and a dot also matches a line break.
    /// </param>
    /// <exception cref="ConfigException">The expression is invalid.</exception>
    public UserPattern(string property, string expression, bool isForNames = false)
    {
        (_property, _expression) = (property, expression);
        _options = RegexOptions.CultureInvariant
            | (isForNames ? RegexOptions.IgnoreCase | RegexOptions.Singleline : RegexOptions.None);
        try
        {
            _regex = new Regex(Anchored, _options, SlowMatch);
        }
        catch (RegexParseException wrong)
        {
            var reason = wrong.Message[(wrong.Message.LastIndexOf("' at offset ", StringComparison.Ordinal) + 1)..];
            throw new ConfigException(property, expression,
                $"is not a regular expression: {reason[(reason.IndexOf('.', StringComparison.Ordinal) + 1)..].Trim()}");
        }
    }

    /// <summary>The number of capturing groups.</summary>
    public int Groups => _regex.GetGroupNumbers().Length - 1;

    private string Anchored => $@"\A(?:{JavaRegex.Pattern(_expression, isAscii: false)})\z";

    /// <exception cref="PatternTimeoutException">The match takes too long.</exception>
    public bool IsMatch(string text) => Run(text, "", static (regex, text, _) => regex.IsMatch(text));

    /// <summary>The replacement if the text matches, otherwise the text.</summary>
    /// <exception cref="PatternTimeoutException">The match takes too long.</exception>
    public string Replace(string text, string replacement) =>
        Run(text, replacement, static (regex, text, replacement) => regex.Replace(text, replacement, 1));

    public override string ToString() => _expression;

    private T Run<T>(string text, string replacement, Func<Regex, string, string, T> match)
    {
        // The limit is wall-clock time, so a pause of the process can exceed it once without any fault in the pattern.
        for (var timeouts = 0; ;)
        {
            var regex = _regex;
            try
            {
                return match(regex, text, replacement);
            }
            catch (RegexMatchTimeoutException) when (regex.MatchTimeout == SlowMatch)
            {
                _regex = Bounded();
            }
            catch (RegexMatchTimeoutException)
            {
                if (++timeouts == 2)
                    throw new PatternTimeoutException(_property, _expression, text.Length, Timeout);
            }
        }
    }

    private Regex Bounded()
    {
        try
        {
            return LinearRegex.Compile(Anchored, _options);
        }
        catch (NotSupportedException)
        {
            return new Regex(Anchored, _options, Timeout);
        }
    }
}

/// <summary>A user's regular expression gave no result in time. Trying again does not help.</summary>
public sealed class PatternTimeoutException(string property, string expression, int length, TimeSpan limit)
    : ConfigException(property, expression,
        $"the regular expression took more than {limit.TotalMilliseconds:0} ms on a text of {length} characters. "
        + "Remove nested repetition such as (a+)+, or write it without look-around and back references");
