import Configuration
import Core
import Glibc

/// A line of a full screen.
package struct ScreenLine: Hashable, Sendable {
    /// The raw value is the parameter of the escape sequence.
    package enum Style: Int, Sendable {
        case plain = 0
        case bold = 1
        case alarm = 31
        case warning = 33
    }

    /// It has no control characters.
    package let text: String
    package let style: Style

    package init(_ text: String, _ style: Style = .plain) {
        self.text = text.printable
        self.style = style
    }
}

/// The alternate screen of a terminal. It rewrites only the lines that have changed, so that nothing flickers, and
/// restores the terminal before the process ends or is suspended.
struct FullScreen {
    enum Event {
        case none
        case redraw
        case quit(status: Int32)
    }

    private let terminal: Terminal
    private let isColoured = getenv("NO_COLOR").map { $0.pointee == 0 } ?? true
    /// The modes to restore; nil if standard input is not a terminal.
    private var modes: termios?
    private var shown: [ScreenLine] = []

    /// How long `nextEvent` waits.
    private static let waitMilliseconds: Int32 = 100

    /// Whether standard output is a terminal that can move its cursor.
    static var isAvailable: Bool {
        isatty(STDOUT_FILENO) == 1 && getenv("TERM").map { $0.pointee != 0 && strcmp($0, "dumb") != 0 } ?? false
    }

    static var size: (width: Int, height: Int) {
        var size = winsize()
        guard ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0, size.ws_row > 0 else {
            return (80, 24)
        }
        return (Int(size.ws_col), Int(size.ws_row))
    }

    private static var signals: sigset_t {
        var set = sigset_t()
        sigemptyset(&set)
        for number in [SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGWINCH] { sigaddset(&set, number) }
        return set
    }

    /// Leaves signals to `nextEvent`. Call it on the main thread before other threads exist.
    static func takeSignals() {
        var set = Self.signals
        pthread_sigmask(SIG_BLOCK, &set, nil)
    }

    init(_ terminal: Terminal) {
        self.terminal = terminal
    }

    /// Switches to the alternate screen, without cursor, line wrapping and echo.
    mutating func enter() {
        var modes = termios()
        self.modes = tcgetattr(STDIN_FILENO, &modes) == 0 ? modes : nil
        if self.modes != nil {
            modes.c_lflag &= ~tcflag_t(ICANON | ECHO)
            tcsetattr(STDIN_FILENO, TCSANOW, &modes)
        }
        self.shown = []
        self.send("\u{1b}[?1049h\u{1b}[?25l\u{1b}[?7l\u{1b}[2J")
    }

    func leave() {
        self.send("\u{1b}[0m\u{1b}[?7h\u{1b}[?25h\u{1b}[?1049l")
        if var modes = self.modes { tcsetattr(STDIN_FILENO, TCSAFLUSH, &modes) }
    }

    /// Shows `lines` from the top, in one write.
    mutating func draw(_ lines: [ScreenLine], width: Int) {
        var output = ""
        for (row, line) in lines.enumerated() where row >= self.shown.count || self.shown[row] != line {
            let style = self.isColoured || line.style == .bold ? line.style : .plain
            // After a full line, the cursor is still on its last character, which must not be erased.
            let erasure = line.text.count < width ? "\u{1b}[K" : ""
            output += "\u{1b}[\(row + 1);1H\u{1b}[\(style.rawValue)m\(line.text.prefix(width))\u{1b}[0m\(erasure)"
        }
        if self.shown.isEmpty || lines.count < self.shown.count, lines.count < Self.size.height {
            output += "\u{1b}[\(lines.count + 1);1H\u{1b}[J"
        }
        self.shown = lines
        if !output.isEmpty { self.send(output) }
    }

    /// Waits a moment for a key or a signal.
    mutating func nextEvent() -> Event {
        var input = pollfd(fd: self.modes == nil ? -1 : STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        if poll(&input, 1, Self.waitMilliseconds) > 0 {
            var keys = [UInt8](repeating: 0, count: 64)
            // Nothing can be read from a terminal that was closed.
            guard read(STDIN_FILENO, &keys, keys.count) > 0 else { return .quit(status: 128 + SIGHUP) }
            if keys.contains(UInt8(ascii: "q")) || keys.contains(UInt8(ascii: "Q")) { return .quit(status: 0) }
        }
        var (set, noTime) = (Self.signals, timespec())
        switch sigtimedwait(&set, nil, &noTime) {
        case -1: return .none
        case SIGINT: return .quit(status: 0)
        case SIGWINCH: self.shown = []
        case SIGTSTP:
            self.leave()
            raise(SIGSTOP)
            self.enter()
        case let number: return .quit(status: 128 + number)
        }
        return .redraw
    }

    private func send(_ text: String) { self.terminal.write(Array(text.utf8)) }
}
