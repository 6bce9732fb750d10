namespace Millrace.Schemas.Journal;

/// <summary>Byte strings that are each stored as their difference from the last. Owned by one encoder or decoder.
/// </summary>
/// <param name="usesRuns">Whether a string of the same length is stored as the runs that differ. Frames of
/// version 1 do not have that form.</param>
internal sealed class ByteSeries(bool usesRuns)
{
    private byte[] _last = [];

    /// <summary>The numbers are stored.</summary>
    private enum Form
    {
        Same = 0,
        Whole = 1,
        Middle = 2,
        Runs = 3,
    }

    public void Write(ReadOnlySpan<byte> bytes, EntryOutput output)
    {
        var form = bytes.SequenceEqual(_last) ? Form.Same
            : bytes.Length > EntryOutput.MaxInlineBytes ? Form.Whole
            : usesRuns && bytes.Length == _last.Length ? Form.Runs
            : Form.Middle;
        output.Count((int)form);
        if (form == Form.Same)
            return;

        if (form == Form.Whole)
            output.Bytes(bytes);
        else
            ValueDelta.Write(DeltaOf(form), _last, bytes, output.Entry);
        if (_last.Length != bytes.Length)
            _last = new byte[bytes.Length];
        bytes.CopyTo(_last);
    }

    /// <summary>Returns the same array for as long as the bytes stay the same. The caller must not change it.</summary>
    public byte[] Read(EntryInput input)
    {
        var form = (Form)input.Count((int)Form.Runs);
        if (form == Form.Same)
            return _last;
        if (form == Form.Whole)
            return _last = input.Bytes();

        var bytes = input.EmptyScratch();
        ValueDelta.Read(DeltaOf(form), _last, input, bytes);
        return _last = bytes.Written.AsSpan().ToArray();
    }

    private static DeltaKind DeltaOf(Form form) => form == Form.Runs ? DeltaKind.Runs : DeltaKind.Middle;
}
