using Millrace.Schemas.Data;

namespace Millrace.Schemas.Changes;

/// <summary>Where a change event stands in its source transaction. Both orders count from 1, and are 0 if absent.
/// </summary>
/// <param name="Transaction">The id that the transaction's <see cref="TransactionEnd"/> has.</param>
public readonly record struct EventPlace(string Transaction, long Order, long OrderInTable)
{
    /// <summary>Reads an event's transaction block; null outside any transaction, as for a snapshot's row.</summary>
    /// <exception cref="FormatException">An order is no number.</exception>
    public static EventPlace? Of(Struct? block) => block?["id"].Text is not { } id ? null
        : new(TransactionEnd.IdOf(id), NumberOf(block["total_order"]), NumberOf(block["data_collection_order"]));

    private static long NumberOf(Value order) => order.IsNull ? 0 : order.AsInt64;
}
