using System.Text;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Journal;

/// <summary>The headers of one topic's records, each list as its difference from the last. Owned by one task.</summary>
internal sealed class HeaderSeries
{
    private readonly ByteSeries _series = new(usesRuns: false);
    private IReadOnlyList<KeyValuePair<string, byte[]?>> _headers = [];
    private byte[] _bytes = [];

    public void Write(IReadOnlyList<KeyValuePair<string, byte[]?>> headers, EntryOutput output)
    {
        if (!ReferenceEquals(headers, _headers))
            (_headers, _bytes) = (headers, Encode(headers));
        _series.Write(_bytes, output);
    }

    public IReadOnlyList<KeyValuePair<string, byte[]?>> Read(EntryInput input)
    {
        var bytes = _series.Read(input);
        if (bytes != _bytes)
            (_headers, _bytes) = (Decode(bytes), bytes);
        return _headers;
    }

    private static byte[] Encode(IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var output = new WireOutput();
        foreach (var (name, value) in headers)
        {
            var text = Encoding.UTF8.GetBytes(name);
            output.Varint((ulong)text.Length);
            output.Raw(text);
            output.Zigzag(value?.Length ?? -1);
            output.Raw(value);
        }
        return [.. output.Written];
    }

    private static List<KeyValuePair<string, byte[]?>> Decode(byte[] bytes)
    {
        var headers = new List<KeyValuePair<string, byte[]?>>();
        for (var input = new PayloadReader(bytes); !input.IsAtEnd;)
        {
            var name = Encoding.UTF8.GetString(input.Take(input.Varint()).Span);
            headers.Add(new(name, input.Zigzag() is >= 0 and var length ? input.Take((ulong)length).ToArray() : null));
        }
        return headers;
    }
}
