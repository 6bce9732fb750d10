using Millrace.Core.Log;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;

namespace Millrace.Core.Tiering;

internal sealed record LostMarker(ProducerIdAndEpoch Producer, TransactionMarker Marker);

/// <summary>Derives the markers that lay beyond the store's end from the index of its last segment.</summary>
internal static class LostMarkers
{
    /// <summary>Returns a marker for each open transaction that begins before the end.</summary>
    /// <param name="aborted">The index's aborted transactions. Any other that was uploaded is committed.</param>
    public static List<LostMarker> Of(ProducerStates producers, Offset end, IReadOnlyList<AbortedTransaction> aborted)
    {
        List<LostMarker> markers = [];
        foreach ((long id, ProducerState state) in producers.All)
        {
            if (!state.HasOpenTransaction || state.CurrentTransactionFirstOffset >= end.Value)
                continue;
            bool isAborted = aborted.Any(
                it => it.ProducerId == id && it.FirstOffset < end.Value && it.LastOffset >= end.Value);

            // A restore recognizes a transactional producer by a coordinator epoch that is not negative.
            var marker = new TransactionMarker(!isAborted, Math.Max(0, state.CoordinatorEpoch));
            markers.Add(new(new(id, state.Epoch), marker));
        }

        return markers;
    }
}
