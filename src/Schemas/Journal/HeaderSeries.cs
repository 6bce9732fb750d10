using System.Text;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Journal;

/// <summary>The headers of one topic's records, each list as its difference from the last. Owned by one task.</summary>
internal sealed class HeaderSeries
{
    private IReadOnlyList<KeyValuePair<string, byte[]?>> _headers = [];
    private byte[] _bytes = [];

    private enum Form
    {
        Same,
        Whole,
        Middle,
    }

    public void Write(IReadOnlyList<KeyValuePair<string, byte[]?>> headers, EntryOutput output)
    {
        var bytes = ReferenceEquals(headers, _headers) ? _bytes : Encode(headers);
        var form = bytes.AsSpan().SequenceEqual(_bytes) ? Form.Same
            : bytes.Length > EntryOutput.MaxInlineBytes ? Form.Whole : Form.Middle;
        output.Count((int)form);
        if (form == Form.Whole)
            output.Bytes(bytes);
        else if (form == Form.Middle)
            ValueDelta.Write(DeltaKind.Middle, _bytes, bytes, output.Entry);
        (_headers, _bytes) = (headers, bytes);
    }

    public IReadOnlyList<KeyValuePair<string, byte[]?>> Read(EntryInput input)
    {
        switch ((Form)input.Count((int)Form.Middle))
        {
            case Form.Same:
                return _headers;
            case Form.Whole:
                _bytes = input.Bytes();
                break;
            default:
                var bytes = input.EmptyScratch();
                ValueDelta.Read(DeltaKind.Middle, _bytes, input, bytes);
                _bytes = [.. bytes.Written];
                break;
        }
        return _headers = Decode(_bytes);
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
