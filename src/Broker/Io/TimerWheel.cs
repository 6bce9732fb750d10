using System.Numerics;
using Millrace.Core.Model;

namespace Millrace.Broker.Io;

/// <summary>
/// A loop's timers, in hierarchical timing wheels (Varghese and Lauck, 1987). Setting a timer and cancelling it, as
/// happens to most, take constant time.
/// Owned by the loop; only <see cref="Add"/> and cancellation may come from other threads. Times are treated as base-64
/// numbers with one wheel per digit.
/// 1. A timer is in the wheel of the highest digit in which its deadline differs from the hand, in that digit's slot.
/// 2. The hand advances only to the first occupied slot, whose timers then cascade to lower wheels.
/// 3. Timers with the same deadline run in no particular order.
/// </summary>
internal sealed class TimerWheel(ILoop loop)
{
    private const int DigitBits = 6;
    private const int Slots = 1 << DigitBits;
    private const int Wheels = 11;

    private readonly LinkedList<Timer>?[] _slots = new LinkedList<Timer>?[Wheels * Slots];
    private readonly ulong[] _occupied = new ulong[Wheels];
    private long _hand;

    /// <summary>
    /// When to call <see cref="TakeDue"/>: at or before the next deadline; null if there is no timer.
    /// </summary>
    public Instant? Next => TryFindFirst(out _, out var start) ? new Instant(start) : null;

    private bool IsCurrent => loop.IsCurrent;

    /// <summary>Adds a timer. Thread-safe.</summary>
    public ITimer Add(Instant deadline, Action work)
    {
        var timer = new Timer(this, work) { Deadline = deadline };
        if (loop.IsCurrent)
            Insert(timer);
        else
            loop.Post(() => InsertUnlessCancelled(timer));
        return timer;
    }

    /// <summary>Removes one expired timer and returns its work; null if none has expired.</summary>
    public Action? TakeDue(Instant now)
    {
        while (TryFindFirst(out var slot, out var start) && start <= now.Milliseconds)
        {
            _hand = start;
            while (_slots[slot]!.First?.Value is { } timer)
            {
                Remove(timer);
                if (slot < Slots && !timer.IsCancelled)
                    return timer.Work;
                InsertUnlessCancelled(timer);
            }
        }

        return null;
    }

    private bool TryFindFirst(out int slot, out long start)
    {
        (slot, start) = (0, 0);
        var wheel = _occupied.AsSpan().IndexOfAnyExcept(0UL);
        if (wheel < 0)
            return false;
        var (digit, shift) = (BitOperations.TrailingZeroCount(_occupied[wheel]), wheel * DigitBits);
        (slot, start) = ((wheel * Slots) + digit, (((_hand >> shift) & -Slots) + digit) << shift);
        return true;
    }

    private void InsertUnlessCancelled(Timer timer)
    {
        if (!timer.IsCancelled && timer.Link.List is null)
            Insert(timer);
    }

    private void Insert(Timer timer)
    {
        var at = Math.Max(timer.Deadline.Milliseconds, _hand);
        var wheel = BitOperations.Log2((ulong)(at ^ _hand)) / DigitBits;
        var digit = (int)((at >> (wheel * DigitBits)) % Slots);
        timer.Slot = (wheel * Slots) + digit;
        (_slots[timer.Slot] ??= new()).AddLast(timer.Link);
        _occupied[wheel] |= 1UL << digit;
    }

    private void Remove(Timer timer)
    {
        if (timer.Link.List is not { } slot)
            return;
        slot.Remove(timer.Link);
        if (slot.Count == 0)
            _occupied[timer.Slot / Slots] &= ~(1UL << (timer.Slot % Slots));
    }

    private sealed class Timer(TimerWheel wheel, Action work) : ITimer
    {
        private volatile bool _isCancelled;

        public Action Work => work;

        public Instant Deadline { get; set; }

        public LinkedListNode<Timer> Link => field ??= new(this);

        public int Slot { get; set; }

        public bool IsCancelled => _isCancelled;

        public void Cancel()
        {
            _isCancelled = true;
            if (wheel.IsCurrent)
                wheel.Remove(this);
        }

        public void Restart(Instant deadline)
        {
            wheel.Remove(this);
            _isCancelled = false;
            Deadline = deadline;
            wheel.Insert(this);
        }
    }
}
