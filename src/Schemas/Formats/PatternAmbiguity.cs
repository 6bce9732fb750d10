using System.Globalization;
using System.Text.RegularExpressions;

namespace Millrace.Schemas.Formats;

/// <summary>
/// Finds patterns such as <c>(a+)+</c>, on which the backtracking engines of clients take exponential time. That
/// happens if the pattern's position automaton has two different paths for one text within a loop. The check is
/// bounded, and a pattern that exceeds the bound passes, because the server's own matches are bounded too.
/// </summary>
internal sealed partial class PatternAmbiguity
{
    private const int MaxSteps = 100_000;

    private readonly string _pattern;
    private readonly List<Position> _positions = [];
    private readonly Dictionary<string, UInt128> _classes = [];
    private int _at;
    private int _steps;
    private bool _isAmbiguous;

    private PatternAmbiguity(string pattern) => _pattern = pattern;

    /// <param name="pattern">A valid pattern.</param>
    public static bool IsExponential(string pattern)
    {
        var check = new PatternAmbiguity(pattern);
        if (RepeatedGroup().IsMatch(pattern))
            check.Alternatives();
        return check._isAmbiguous;
    }

    [GeneratedRegex(@"\)([*+]|\{\d+,\})")]
    private static partial Regex RepeatedGroup();

    [GeneratedRegex(
        @"\G(?:\((?:\?(?:[a-z-]*:|<?[=!]|<\w+>)?)?|\[\^?\]?(?:\\.|[^\]\\])*\]|\\[pP]\{\w+\}|\\u....|\\x..|\\c?.|.)",
        RegexOptions.Singleline)]
    private static partial Regex Atom();

    [GeneratedRegex(@"\G(?:[*+?]|\{([0-9]{1,9})(,?)([0-9]{0,9})\})\??")]
    private static partial Regex Quantifier();

    private Part Alternatives()
    {
        var (all, sequence) = (new Part([], [], false), Part.Empty);
        for (; ; _at++, sequence = Part.Empty)
        {
            while (_at < _pattern.Length && _pattern[_at] is not ('|' or ')'))
                sequence = Then(sequence, Repeated());
            all = new([.. all.First, .. sequence.First], [.. all.Last, .. sequence.Last],
                all.IsOptional || sequence.IsOptional);
            if (_at >= _pattern.Length || _pattern[_at] == ')')
                return all;
        }
    }

    private Part Repeated()
    {
        var (start, first) = (_at, _positions.Count);
        var part = Single();
        if (Quantifier().Match(_pattern, Math.Min(_at, _pattern.Length)) is not { Success: true } quantifier)
            return part;
        var min = quantifier.Groups[1].Success ? int.Parse(quantifier.Groups[1].Value, CultureInfo.InvariantCulture)
            : quantifier.Value[0] == '+' ? 1 : 0;
        var (isRange, hasMax) = (quantifier.Groups[2].Length > 0, quantifier.Groups[3].Length > 0);
        var whole = Part.Empty;

        // A count is written out as copies, and one optional copy stands for the rest of its range.
        var isLonger = hasMax && min > 0 && quantifier.Groups[3].Value != quantifier.Groups[1].Value;
        for (var copies = min + (isLonger ? 1 : 0); copies > 1 && _steps < MaxSteps; copies--)
        {
            (whole, _at, first) = (Then(whole, part), start, _positions.Count);
            part = Single();
        }

        if (quantifier.Value[0] is '*' or '+' || (isRange && !hasMax))
        {
            Link(part.Last, part.First);
            _isAmbiguous |= HasTwoPaths(first) && _steps < MaxSteps;
        }

        _at = quantifier.Index + quantifier.Length;
        return Then(whole, min == 0 || isLonger ? part with { IsOptional = true } : part);
    }

    private Part Single()
    {
        var atom = Atom().Match(_pattern, _at).Value;
        (_at, _steps) = (_at + atom.Length, _steps + 10);
        if (atom[0] == '(')
        {
            var group = Alternatives();
            _at++;
            return atom[^1] is '=' or '!' ? Part.Empty : group; // A lookaround consumes nothing.
        }

        if (atom is "^" or @"\z" or @"\b" or @"\B" or @"\A" or @"\Z")
            return Part.Empty;
        _positions.Add(new(atom, []));
        return new([_positions.Count - 1], [_positions.Count - 1], false);
    }

    private Part Then(Part head, Part tail)
    {
        Link(head.Last, tail.First);
        return new(head.IsOptional ? [.. head.First, .. tail.First] : head.First,
            tail.IsOptional ? [.. head.Last, .. tail.Last] : tail.Last, head.IsOptional && tail.IsOptional);
    }

    private void Link(int[] from, int[] to)
    {
        foreach (var position in from.TakeWhile(_ => (_steps += to.Length) < MaxSteps))
            _positions[position].Next.AddRange(to);
    }

    /// <summary>Follows two paths for the same text through a loop, until they part and meet again.</summary>
    private bool HasTwoPaths(int first)
    {
        var pairs = new Queue<(int, int)>(Enumerable.Range(first, _positions.Count - first).Select(one => (one, one)));
        var seen = new HashSet<(int, int)>();
        while (++_steps < MaxSteps && pairs.TryDequeue(out var pair))
        {
            var (left, right) = (_positions[pair.Item1].Next, _positions[pair.Item2].Next);
            for (var i = 0; i < left.Count && (_steps += right.Count) < MaxSteps; i++)
            {
                for (var j = pair.Item1 == pair.Item2 ? i + 1 : 0; j < right.Count; j++)
                {
                    if (left[i] == right[j])
                        return true;
                    if (Overlap(_positions[left[i]].Atom, _positions[right[j]].Atom) && seen.Add((left[i], right[j])))
                        pairs.Enqueue((left[i], right[j]));
                }
            }
        }

        return false;
    }

    private bool Overlap(string left, string right) => left == right || (Letters(left) & Letters(right)) != 0;

    /// <summary>Returns the ASCII characters that an atom matches, as bits.</summary>
    private UInt128 Letters(string atom)
    {
        if (_classes.TryGetValue(atom, out var bits))
            return bits;
        try
        {
            var regex = new Regex(atom, RegexOptions.CultureInvariant);
            for (var letter = '\0'; letter < 128; letter++)
                bits |= regex.IsMatch([letter]) ? UInt128.One << letter : 0;
        }
        catch (RegexParseException)
        {
            // A piece of syntax that this reader does not know overlaps with nothing.
        }

        return _classes[atom] = bits;
    }

    private sealed record Position(string Atom, List<int> Next);

    /// <summary>The positions at which a part of the pattern can begin and end.</summary>
    private sealed record Part(int[] First, int[] Last, bool IsOptional)
    {
        public static readonly Part Empty = new([], [], true);
    }
}
