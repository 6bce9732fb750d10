using System.Buffers.Binary;
using Millrace.Connect.Mongo.Events;
using MongoDB.Bson;
using MongoDB.Bson.Serialization;

namespace Millrace.Connect.Mongo;

/// <summary>Documents as their bytes, which the driver sends unchanged.</summary>
internal static class RawDocuments
{
    /// <summary>Returns a document's _id; BSON's null if it has none.</summary>
    public static BsonValue IdOf(ReadOnlySpan<byte> document) =>
        BsonSerializer.Deserialize<BsonDocument>(Of(RawFields.Find(document, "_id"u8).Field, []))
            .GetValue("_id", BsonNull.Value);

    /// <summary>Returns the document with this _id in place of its own.</summary>
    public static byte[] WithId(ReadOnlySpan<byte> document, BsonValue id)
    {
        var fields = document[4..^1];
        var own = RawFields.Find(document, "_id"u8).Field;
        var start = fields.Overlaps(own, out var offset) ? offset : 0;
        return Of(new BsonDocument("_id", id).ToBson().AsSpan(4..^1),
            [.. fields[..start], .. fields[(start + own.Length)..]]);
    }

    /// <summary>Whether a field's name begins with $, which MongoDB takes in an insert but not in a replacement.
    /// </summary>
    public static bool HasReservedName(ReadOnlySpan<byte> document)
    {
        for (var fields = new RawFields(document); fields.Next();)
        {
            if (fields.Name is [(byte)'$', ..])
                return true;
        }
        return false;
    }

    /// <summary>Returns a document that MongoDB stores as it is.</summary>
    /// <exception cref="FormatException">MongoDB would change one of its values.</exception>
    public static RawBsonDocument Storable(byte[] document)
    {
        for (var fields = new RawFields(document); fields.Next();)
        {
            if (fields.Type == BsonType.Timestamp && !fields.Value.ContainsAnyExcept((byte)0)
                && !fields.Name.SequenceEqual("_id"u8))
                throw new Schemas.Converters.FieldException(System.Text.Encoding.UTF8.GetString(fields.Name),
                    "MongoDB would replace this empty timestamp with the current time");
        }
        return new RawBsonDocument(document);
    }

    private static byte[] Of(ReadOnlySpan<byte> first, ReadOnlySpan<byte> rest)
    {
        byte[] document = [0, 0, 0, 0, .. first, .. rest, 0];
        BinaryPrimitives.WriteInt32LittleEndian(document, document.Length);
        return document;
    }
}
