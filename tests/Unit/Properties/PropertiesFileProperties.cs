using System.Text;
using CsCheck;
using Millrace.Base.Config;

namespace Millrace.Unit.Properties;

public sealed class PropertiesFileProperties
{
    private static readonly Gen<string> Text = Gen.String[Gen.Char["abu0 \t\f\r\n=:#!\\\"é\u2028"], 0, 12];

    private static readonly Gen<Spelling> Spellings = Gen.Select(
        Gen.OneOf("", "  ", "# note \\\n", "\n! note\n\t"), Gen.OneOf("=", " = ", ":", " ", "\t: "),
        Gen.OneOf("\n", "\r\n", "\r", " \t\n"), Gen.Bool, Gen.Int[0, 12],
        (before, separator, end, isAscii, breakAt) => new Spelling(before, separator, end, isAscii, breakAt));

    [Fact]
    public void EverySpellingOfAPropertyReadsBack() =>
        Gen.Select(Text.Select(key => "k" + key), Text, Spellings).Array[0, 6].Check(properties =>
        {
            var read = JavaProperties.Read(string.Concat(properties.Select(p => p.Item3.Write(p.Item1, p.Item2))));
            Assert.Equal(properties.Select(p => (p.Item1, p.Item2)), read.Select(line => (line.Key, line.Value)));
            Assert.All(read, line => Assert.Null(line.Error));
        });

    [Fact]
    public void AnyTextIsReadTheSameWithEachLineEnd() =>
        Gen.String[Gen.Char["ab u0\t=:#\\\\\n\n"], 0, 40].Check(text =>
        {
            var read = JavaProperties.Read(text);
            Assert.Equal(read, JavaProperties.Read(text.Replace("\n", "\r\n", StringComparison.Ordinal)));
            Assert.Equal(read, JavaProperties.Read(text.Replace('\n', '\r')));
            Assert.All(read, line => Assert.InRange(line.Line, 1, text.Count(c => c == '\n') + 1));
        });

    /// <param name="BreakAt">The character of the value before which the line is continued.</param>
    private sealed record Spelling(string Before, string Separator, string End, bool IsAscii, int BreakAt)
    {
        public string Write(string key, string value)
        {
            var line = new StringBuilder(Before).AppendJoin("", key.Select(Escape)).Append(Separator);
            for (var i = 0; i < value.Length; i++)
            {
                // A backslash and a space before an indented line are refused as a mistyped continuation.
                var isLastSpace = value[i] == ' ' && i == value.Length - 1;
                line.Append(i == BreakAt ? "\\\n    " : "").Append(isLastSpace ? @"\u0020" : Escape(value[i]));
            }

            return line.Append(End).ToString();
        }

        private string Escape(char c) => c switch
        {
            '\t' => @"\t",
            '\f' => @"\f",
            '\r' => @"\r",
            '\n' => @"\n",
            ' ' or '=' or ':' or '#' or '!' or '\\' => $"\\{c}",
            > '~' when IsAscii => $"\\u{(int)c:x4}",
            _ => $"{c}",
        };
    }
}
