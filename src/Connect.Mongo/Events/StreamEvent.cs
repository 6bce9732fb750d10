using System.Buffers.Binary;

namespace Millrace.Connect.Mongo.Events;

/// <summary>The parts of a change stream's event, as slices of its BSON. An absent part is empty.</summary>
internal readonly ref struct StreamEvent
{
    public StreamEvent(ReadOnlySpan<byte> bson)
    {
        for (var fields = new RawFields(bson); fields.Next();)
        {
            var name = fields.Name;
            if (name.SequenceEqual("_id"u8))
                Token = RawFields.Find(fields.Document, "_data"u8).Text;
            else if (name.SequenceEqual("operationType"u8))
                Operation = fields.Text;
            else if (name.SequenceEqual("wallTime"u8))
                WallTime = fields.Integer;
            else if (name.SequenceEqual("fullDocument"u8))
                After = fields.Document;
            else if (name.SequenceEqual("ns"u8))
                Namespace = fields.Document;
            else if (name.SequenceEqual("documentKey"u8))
                Key = fields.Document;
            else if (name.SequenceEqual("updateDescription"u8))
                Update = fields.Document;
            else if (name.SequenceEqual("fullDocumentBeforeChange"u8))
                Before = fields.Document;
            else if (name.SequenceEqual("lsid"u8))
                Session = fields.Document;
            else if (name.SequenceEqual("txnNumber"u8))
                Number = fields.Integer;
            else if (name.SequenceEqual("to"u8))
                RenamedTo = fields.Document;
            else if (name.SequenceEqual("splitEvent"u8))
                Split = fields.Document;
        }
    }

    public ReadOnlySpan<byte> Token { get; }

    public ReadOnlySpan<byte> Operation { get; }

    public long WallTime { get; }

    public ReadOnlySpan<byte> Namespace { get; }

    public ReadOnlySpan<byte> RenamedTo { get; }

    /// <summary>The document's _id, and in a sharded collection also its shard key.</summary>
    public ReadOnlySpan<byte> Key { get; }

    public ReadOnlySpan<byte> Before { get; }

    public ReadOnlySpan<byte> After { get; }

    public ReadOnlySpan<byte> Update { get; }

    /// <summary>The session of the event's transaction.</summary>
    public ReadOnlySpan<byte> Session { get; }

    /// <summary>The transaction's number in its session.</summary>
    public long Number { get; }

    /// <summary>The fragment's number and the count of fragments, if the event was too large for one.</summary>
    public ReadOnlySpan<byte> Split { get; }

    /// <summary>Joins the fragments of a large event. It gets the last one's token, which follows the others.</summary>
    public static byte[] Join(IReadOnlyList<byte[]> fragments)
    {
        var joined = new byte[fragments.Sum(fragment => fragment.Length)];
        var id = RawFields.Find(fragments[^1], "_id"u8).Field;
        id.CopyTo(joined.AsSpan(4));
        var length = 4 + id.Length;
        foreach (var fragment in fragments)
        {
            for (var fields = new RawFields(fragment); fields.Next();)
            {
                if (fields.Name.SequenceEqual("splitEvent"u8) || fields.Name.SequenceEqual("_id"u8))
                    continue;
                fields.Field.CopyTo(joined.AsSpan(length));
                length += fields.Field.Length;
            }
        }
        BinaryPrimitives.WriteInt32LittleEndian(joined, ++length);
        return joined[..length];
    }
}
